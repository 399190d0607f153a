/** The HTTP port of the device client. It is implemented by node-http.ts, and by scripted gateways in tests. */
export type { HttpPort, HttpRequest, HttpResult } from '@app/client/core';
