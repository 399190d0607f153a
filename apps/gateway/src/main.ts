/** Entry point of the gateway process. */
import 'reflect-metadata';
import { AppModule } from './app.module.js';
import { runGateway } from './process/run-gateway.js';

await runGateway(AppModule);
