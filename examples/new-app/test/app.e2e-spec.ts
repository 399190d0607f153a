import type { INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { implementationOf } from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { of } from 'rxjs';
import request from 'supertest';
import { AppModule } from '../src/app.module.js';
import { RecommendationsService } from '../src/similar/recommendations.js';

describe('the gateway, with its store in memory', () => {
  let app: INestApplication;

  beforeEach(async () => {
    app = await createTestGateway(
      Test.createTestingModule({ imports: [AppModule] })
        .overrideProvider(implementationOf(RecommendationsService))
        .useValue({ similar: () => of({ films: ['alien-1979', 'memento-2001'] }) }),
    );
  });

  afterEach(() => app.close());

  it('stops suggesting a film that the user is not interested in', async () => {
    await request(app.getHttpServer()).put('/v1/users/ann/not-interested/alien-1979').expect(200);

    const response = await request(app.getHttpServer()).get('/v1/users/ann/similar/heat-1995').expect(200);
    expect(response.body).toEqual({ films: ['memento-2001'], degraded: false });
  });
});
