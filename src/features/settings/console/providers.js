/** The upstream servers of well-known public resolvers, as their operators publish them. */

/** @type {Record<string, string[]>} */
export const PROVIDERS = {
  "Quad9 (DoT)": ["tls://9.9.9.9#dns.quad9.net", "tls://149.112.112.112#dns.quad9.net"],
  "Cloudflare (DoT)": ["tls://1.1.1.1#cloudflare-dns.com", "tls://1.0.0.1#cloudflare-dns.com"],
  "Google (DoT)": ["tls://8.8.8.8#dns.google", "tls://8.8.4.4#dns.google"],
  "System resolvers": ["system"],
  "Root servers (full recursion)": ["root"],
};

export const PROVIDER_OPTIONS = Object.fromEntries(Object.keys(PROVIDERS).map((name) => [name, name]));
