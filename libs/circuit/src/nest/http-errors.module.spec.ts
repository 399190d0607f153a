import {
  type ArgumentsHost,
  Catch,
  Controller,
  type ExceptionFilter,
  Get,
  HttpException,
  NotFoundException,
  Param,
  type Type,
  UseGuards,
} from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { type ErrorCode, TriptychError } from '@app/contracts';
import { NEVER, Observable } from 'rxjs';
import request from 'supertest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CircuitRegistry } from '../circuit-registry.js';
import { CircuitModule, Protect } from './index.js';

const rejectingGuard = {
  canActivate(): never {
    throw new TriptychError('CIRCUIT_SATURATED', 'all slots of accounts are in use');
  },
};

@Controller()
class InvoicesController {
  @Protect('billing')
  @Get('invoices/:id')
  async find(@Param('id') id: string) {
    throw id === 'unknown' ? new NotFoundException('no such invoice') : new Error('billing is down');
  }

  @Get('slow')
  @Protect('reports', { timeoutMs: 1 })
  slow(): Observable<never> {
    return NEVER;
  }

  @Get('errors/:code')
  fail(@Param('code') code: ErrorCode): never {
    throw new TriptychError(code, 'the details');
  }

  @Get('guarded')
  @UseGuards(rejectingGuard)
  guarded(): void {}
}

/** Returns a filter of the kind that applications have, which knows only `HttpException`. */
function filterFor(...classes: Type[]): Type<ExceptionFilter> {
  @Catch(...classes)
  class OwnFilter implements ExceptionFilter {
    catch(error: Error, host: ArgumentsHost): void {
      const status = error instanceof HttpException ? error.getStatus() : 500;
      host.switchToHttp().getResponse().status(status).send({ own: true });
    }
  }
  return OwnFilter;
}

describe.each([ExpressAdapter, FastifyAdapter].map((Adapter) => ({ Adapter, name: Adapter.name })))('on $name', ({ Adapter }) => {
  async function application(filter?: Type<ExceptionFilter>) {
    const testing = await Test.createTestingModule({
      imports: [CircuitModule.forRootAsync({ useFactory: async () => ({ policies: { billing: { openMs: 60_000 } } }) })],
      controllers: [InvoicesController],
      providers: filter ? [{ provide: APP_FILTER, useClass: filter }] : [],
    }).compile();
    const app = testing.createNestApplication(new Adapter(), { logger: false });
    await app.listen(0, '127.0.0.1');
    onTestFinished(() => app.close());
    return { http: request(app.getHttpServer()), circuit: app.get(CircuitRegistry).circuit('billing') };
  }

  it('45 NotFoundExceptions leave the circuit closed', async () => {
    const { http, circuit } = await application();
    for (let call = 0; call < 45; call++)
      await http.get('/invoices/unknown').expect(404, { statusCode: 404, error: 'Not Found', message: 'no such invoice' });
    expect(circuit.statistics()).toMatchObject({ state: 'closed', totals: { mistake: 45 } });
  });

  it('failures are 500 until the circuit opens, and then 503 with Retry-After', async () => {
    const { http, circuit } = await application();
    for (let call = 0; call < 10; call++) await http.get('/invoices/1').expect(500);
    expect(circuit.state).toBe('open');
    await http
      .get('/invoices/1')
      .expect(503, { statusCode: 503, code: 'CIRCUIT_OPEN', message: 'A dependency is failing' })
      .expect('Retry-After', /^(5\d|60)$/);
  });

  it('every TriptychError has its status, also in a guard, and only a 4xx reveals its message', async () => {
    const { http } = await application();
    expect((await http.get('/slow').expect(504)).headers).not.toHaveProperty('retry-after');
    await http.get('/guarded').expect(503).expect('Retry-After', '1');
    await http.get('/errors/LIST_FULL').expect(409, { statusCode: 409, code: 'LIST_FULL', message: 'the details' });
    await http.get('/errors/INTERNAL').expect(500, { statusCode: 500, message: 'Internal server error' });
  });

  it.each([
    ['everything', []],
    ['TriptychError', [TriptychError]],
  ])("the application's filter for %s writes the response", async (_name, classes) => {
    const { http } = await application(filterFor(...classes));
    await http.get('/errors/CIRCUIT_OPEN').expect(503, { own: true }).expect('Retry-After', '1');
    expect((await http.get('/guarded')).body).toEqual({ own: true });
  });
});
