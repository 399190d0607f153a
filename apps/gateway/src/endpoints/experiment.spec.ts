/** The example of docs/extend/endpoints.md. */
import { aFilm, FakeServices } from '@app/films/testing';
import { map } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { Id } from '@app/nest/http/schemas';
import { requestServices } from '../testing/request-services.js';
import { defineEndpoint } from '../endpoint-api/endpoint.js';
import { Film } from '../films/film-view.js';

const tonight = defineEndpoint({
  method: 'GET',
  path: 'v1/users/:userId/tonight',
  tag: 'films',
  summary: 'Returns films for tonight',
  inputs: { path: z.strictObject({ userId: Id }) },
  output: z.strictObject({ films: z.array(Film) }),
  deadlineMs: 300,
  respond(services, { path: { userId } }) {
    const count = services.user(userId).isInExperiment('long-evening') ? 5 : 3;
    return services.topRated(count).pipe(map(({ value }) => ({ films: [...value] })));
  },
});

it('shows five films to those who take part', () => {
  const fakes = new FakeServices();
  fakes.catalog(...['alien', 'brazil', 'heat', 'jaws', 'ran'].map((id) => aFilm(id)));
  const filmsWith = (share: number): number | undefined => {
    const services = requestServices(fakes, undefined, { experiments: { 'long-evening': share } });
    return fakes.outcome(tonight.respond(services, { path: { userId: 'ada' } })).value?.films.length;
  };
  expect([filmsWith(0), filmsWith(1)]).toEqual([3, 5]);
});
