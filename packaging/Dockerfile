# An image with the program, its libraries and the certificate authorities: `scripts/package` collects them first.
FROM scratch
COPY image/ /
VOLUME ["/data", "/zones"]
EXPOSE 53/udp 53/tcp 7946/udp 7946/tcp 8053/tcp
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s CMD ["/grapevine", "member", "list", "--control", "/data"]
ENTRYPOINT ["/grapevine"]
CMD ["serve", "--data", "/data", "--zones", "/zones", "--dns", "0.0.0.0:53"]
