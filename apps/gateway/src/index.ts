/** The parts of a gateway that apps/server runs. */
export { AppModule } from './app.module.js';
export { EndpointFilesModule } from './endpoint-api/endpoint-files.module.js';
export { GatewayModule } from './gateway.module.js';
export { createGateway } from '@app/nest/process/create-gateway';
export { ProcessModule } from '@app/nest/process/process.module';
export { startGateway } from '@app/nest/process/run-gateway';
export { runGateway } from './run-gateway.js';
export { LOCAL_NODE } from '@app/nest/tokens';
