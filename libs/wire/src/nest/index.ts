export { WireClientProxy, type WireClientProxyOptions, WireRecord } from './wire-client-proxy.js';
export { WireContext } from './wire-context.js';
export { WireExceptionFilter } from './wire-exception-filter.js';
export { WireTransport, type WireTransportOptions } from './wire-strategy.js';
