/** Whether only this machine can reach the host. @param host a name or an address, with or without the brackets of IPv6 */
export const isLoopback = (host: string): boolean => /^(?:localhost|127(?:\.\d{1,3}){3}|\[?::1\]?)$/i.test(host);
