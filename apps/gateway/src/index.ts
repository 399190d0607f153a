/** The parts of a gateway that apps/server runs. */
export { AppModule } from './app.module.js';
export { GatewayModule } from './gateway.module.js';
export { createGateway } from '@app/nest/process/create-gateway';
export { ProcessModule } from './process/process.module.js';
export { runGateway, startGateway } from './process/run-gateway.js';
export { LOCAL_NODE } from '@app/nest/tokens';
