import { isIPv4 } from 'node:net';

/** Returns whether the host is `localhost`, `::1` or a literal address in 127.0.0.0/8. An IPv6 address may be in brackets. */
export const isLoopback = (host: string): boolean =>
  isIPv4(host) ? host.startsWith('127.') : /^(?:localhost|::1|\[::1\])$/i.test(host);
