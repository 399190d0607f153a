/** The other process of across-processes.e2e-spec.ts: a Nest microservice that hosts the films. */
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Observable, of, throwError } from 'rxjs';
import { nodeId, TriptychError, zoneId } from '@app/contracts';
import { systemClock } from '@app/time';
import { tcpNetwork } from '@app/wire';
import { WireTransport } from '@app/wire/nest';
import { filmsDeclaration, type FilmsService } from '@app/films/services';
import { serveService } from '../remote/serve-service.js';
import type { ReplyMetadata } from '../service.js';

const sendToTest = (message: object): boolean => process.send!(message);
const metadata: ReplyMetadata = {
  seen: new Uint8Array(0),
  achieved: {
    level: 'ONE',
    node: nodeId('n'),
    zone: zoneId('z'),
    replicas: [],
    zones: [],
    replicationFactor: 1,
    repaired: false,
    hedged: false,
    versions: 1,
    fallback: false,
    tokenAhead: false,
    sloppy: false,
  },
};

let waiting = 0;
const films: FilmsService = {
  lookup: ({ films: ids }) => of({ ...metadata, found: ids.map(() => null) }),
  page: () =>
    new Observable(() => {
      sendToTest({ waiting: ++waiting });
      return () => sendToTest({ waiting: --waiting });
    }),
  topRated: () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive: 1 })),
};

@Module({})
class FilmsModule {}

const strategy = new WireTransport({
  address: { host: '127.0.0.1', port: 0 },
  identity: { clusterId: 'cluster-1', name: 'films-a1', role: 'films', schemaHash: 'schemas-1' },
  network: tcpNetwork(),
  clock: systemClock,
  drainGraceMs: 0,
  report: () => {},
});
serveService(filmsDeclaration, films, strategy, systemClock);
const app = await NestFactory.createMicroservice(FilmsModule, { strategy, logger: false });
await app.listen();
process.on('disconnect', () => process.exit());
sendToTest({ port: strategy.port! });
