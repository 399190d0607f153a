/**
 * A custom service behind the gateway: a Nest microservice that chooses the rows of films on the home page.
 *
 *     TRIPTYCH_SERVICES=rows=127.0.0.1:4100 npm start      the gateways get their rows from this process
 *     npm run example:service                              in another terminal
 *     curl http://127.0.0.1:3001/v1/users/ann/home
 *
 * While the service is stopped, the home page shows the most recent rows and marks them as degraded.
 */
import 'reflect-metadata';
import { readFileSync } from 'node:fs';
import { answerHelp } from '@app/terminal';
import { TriptychError } from '@app/contracts';
import { rowsDeclaration, serveService, type RowsService } from '@app/services';
import { processIdentity } from '@app/store';
import { systemClock } from '@app/time';
import { tcpNetwork } from '@app/wire';
import { WireTransport } from '@app/wire/nest';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { defer, of } from 'rxjs';

answerHelp(
  'Usage: [TRIPTYCH_DATA=.triptych] [PORT=4100] npm run example:service\nServes the rows of the home page for a local cluster.',
);

const HOLIDAYS = {
  id: 'holidays',
  title: 'For the holidays',
  films: ['die-hard-1988', 'home-alone-1990', 'elf-2003', 'love-actually-2003'],
};

@Injectable()
class HolidayRows implements RowsService {
  readonly rows: RowsService['rows'] = ({ limit }) => of({ rows: [HOLIDAYS].slice(0, limit), missing: [] });

  readonly films: RowsService['films'] = ({ row, limit }) =>
    defer(() => {
      if (row !== HOLIDAYS.id) throw new TriptychError('ITEM_NOT_FOUND', 'there is no such row', { row });
      return of({ films: HOLIDAYS.films.slice(0, limit) });
    });
}

@Module({ providers: [HolidayRows] })
class HolidayModule {}

const { TRIPTYCH_DATA = '.triptych', PORT = '4100' } = process.env;
const { clusterId } = JSON.parse(readFileSync(`${TRIPTYCH_DATA}/cluster.json`, 'utf8')) as { clusterId: string };
const strategy = new WireTransport({
  address: { host: '127.0.0.1', port: Number(PORT) },
  identity: processIdentity({ clusterId, name: 'holiday-rows', role: 'rows' }),
  network: tcpNetwork(),
  clock: systemClock,
  drainGraceMs: 1_000,
  report: ({ kind, error }) => kind !== 'connection-lost' && console.error(kind, error),
});
const app = await NestFactory.createMicroservice(HolidayModule, { strategy, logger: false });
serveService(rowsDeclaration, app.get(HolidayRows), strategy, systemClock);
app.enableShutdownHooks();
await app.listen();
console.log(`serving rows on port ${strategy.port}`);
