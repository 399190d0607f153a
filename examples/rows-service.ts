/**
 * A custom service behind the gateway: a Nest microservice that chooses the rows of films on the home page.
 *
 *     TRIPTYCH_SERVICES=rows=127.0.0.1:4100 npm start      the gateways get their rows from this process
 *     node scripts/run.mjs examples/rows-service           in another terminal
 *     curl http://127.0.0.1:3001/v1/users/ann/home
 *
 * While the service is stopped, the home page shows the most recent rows and marks them as degraded.
 */
import 'reflect-metadata';
import { readFileSync } from 'node:fs';
import { answerHelp } from '@app/terminal';
import { TriptychError } from '@app/contracts';
import type { RowFilmsRequest, RowsRequest, RowsService } from '@app/films/services';
import { ServiceExceptionFilter, ServiceTransport } from '@app/services/nest';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { of } from 'rxjs';

answerHelp(
  'Usage: [TRIPTYCH_DATA=.triptych] [PORT=4100] node scripts/run.mjs examples/rows-service\nServes the rows of the home page for a local cluster.',
);

const HOLIDAYS = {
  id: 'holidays',
  title: 'For the holidays',
  films: ['die-hard-1988', 'home-alone-1990', 'elf-2003', 'love-actually-2003'],
};

@Controller()
class HolidayRowsController implements RowsService {
  @MessagePattern('rows.rows')
  rows(@Payload() { limit }: RowsRequest): ReturnType<RowsService['rows']> {
    return of({ rows: [HOLIDAYS].slice(0, limit), missing: [] });
  }

  @MessagePattern('rows.films')
  films(@Payload() { row, limit }: RowFilmsRequest): ReturnType<RowsService['films']> {
    if (row !== HOLIDAYS.id) throw new TriptychError('ITEM_NOT_FOUND', 'there is no such row', { row });
    return of({ films: HOLIDAYS.films.slice(0, limit) });
  }
}

@Module({ controllers: [HolidayRowsController] })
class HolidayModule {}

const { TRIPTYCH_DATA = '.triptych', PORT = '4100' } = process.env;
const { clusterId } = JSON.parse(readFileSync(`${TRIPTYCH_DATA}/cluster.json`, 'utf8')) as { clusterId: string };
const strategy = new ServiceTransport({ clusterId, name: 'holiday-rows', port: Number(PORT) });
const app = await NestFactory.createMicroservice(HolidayModule, { strategy, logger: ['warn', 'error'] });
app.useGlobalFilters(new ServiceExceptionFilter());
app.enableShutdownHooks();
await app.listen();
console.log(`serving rows on port ${strategy.port}`);
