/** The parts of a gateway that apps/server runs. */
export { GatewayModule } from './gateway.module.js';
export { createGateway } from './process/create-gateway.js';
export { ProcessModule } from './process/process.module.js';
export { runGatewayWith, startGateway } from './process/run-gateway.js';
export { LOCAL_NODE } from './tokens.js';
