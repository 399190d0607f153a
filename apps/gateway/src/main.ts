/** Entry point of the gateway process. */
import 'reflect-metadata';
import { disableFastApiCalls } from '@app/runtime';
import { AppModule } from './app.module.js';
import { runGateway } from './run-gateway.js';

disableFastApiCalls();
await runGateway(AppModule);
