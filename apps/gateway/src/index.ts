/** The parts of a gateway that apps/server runs. */
export { AppModule } from './app.module.js';
export { GatewayModule } from './gateway.module.js';
export { createGateway } from '@app/nest/process/create-gateway';
export { ProcessModule } from '@app/film-platform/process/process.module';
export { runGateway, startGateway } from '@app/film-platform/process/run-gateway';
export { LOCAL_NODE } from '@app/nest/tokens';
