/** A store node, built from the platform's modules alone. Its argument is the JSON of the node's options. */
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import type { AsyncMicroserviceOptions } from '@nestjs/microservices';
import { PLATFORM_SYSTEM_ROWS, STORED_TABLES } from '@app/contracts';
import { disableFastApiCalls } from '@app/runtime';
import { StoreModule, StoreTransport } from '@app/store/module';

disableFastApiCalls();
const module = StoreModule.forRoot({ ...JSON.parse(process.argv[2]!), tables: STORED_TABLES, systemRows: PLATFORM_SYSTEM_ROWS });
const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(module, {
  inject: [StoreTransport],
  useFactory: (strategy: StoreTransport) => ({ strategy }),
  logger: ['error'],
});
await app.listen();
