/** Entry point of the gateway process. */
import 'reflect-metadata';
import { disableFastApiCalls } from '@app/runtime';
import { runGateway } from './process/run-gateway.js';
import { AppModule } from './app.module.js';

disableFastApiCalls();
await runGateway(AppModule);
