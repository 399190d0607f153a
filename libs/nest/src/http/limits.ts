/** Request limits. A route can raise the body limit with `bodyMaxBytes`; the other limits apply to every route. */
export const BODY_MAX_BYTES = 8 * 1024;
/** Room for the longest retry token (16 KiB) and ordinary headers. */
export const HEADERS_MAX_BYTES = 32 * 1024;
/** Timeout for receiving a request. It allows for slow clients, but frees sockets that are deliberately held open. */
export const RECEIVE_TIMEOUT_MS = 15_000;
