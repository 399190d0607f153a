import { Controller, Get } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { NEVER, Observable } from 'rxjs';
import request from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { CircuitModule, Protect } from '@app/circuit/nest';
import { createTestGateway } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { GatewayModule } from '../../../../apps/gateway/src/gateway.module.js';

@Controller('v1/reports')
class ReportsController {
  @Get()
  @Protect('reports', { timeoutMs: 1 })
  list(): Observable<never> {
    return NEVER;
  }
}

it('a gateway that imports CircuitModule still responds with its own problems', async () => {
  const imports = [GatewayModule.forRoot(), CircuitModule.forRoot()];
  const app = await createTestGateway(Test.createTestingModule({ imports, controllers: [ReportsController] }));
  onTestFinished(() => app.close());
  const { body } = await request(app.getHttpServer())
    .get('/v1/reports')
    .expect(504)
    .expect('Content-Type', /problem\+json/);
  expect(body).toMatchObject({ code: 'CIRCUIT_TIMEOUT', circuit: 'reports', timeoutMs: 1 });
});
