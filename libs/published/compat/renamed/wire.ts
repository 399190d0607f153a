/** The Nest classes that `@app/wire` still exports for released code in a clone. New code imports `@app/wire/nest`. */
export { WireClientProxy, type WireClientProxyOptions, WireRecord } from '../../../wire/src/nest/wire-client-proxy.js';
export { WireContext } from '../../../wire/src/nest/wire-context.js';
export { WireExceptionFilter } from '../../../wire/src/nest/wire-exception-filter.js';
export { WireTransport, type WireTransportOptions } from '../../../wire/src/nest/wire-strategy.js';
