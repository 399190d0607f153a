import { expect, it, onTestFinished } from 'vitest';
import { aFilm, FakeServices } from '@app/films/testing';
import { testGateway } from '../testing/test-gateway.js';
import { requestContext } from '../testing/request-services.js';
import { RowsService } from './built-in-services.js';

it("the home page's rows follow a hosted favorites service instead of the store", async () => {
  const films = ['stored', 'hosted'].map((id) => aFilm(id, { genre: 'Drama' }));
  const fakes = new FakeServices().catalog(...films).favorite('ann', 'stored');
  const { clock, store } = fakes;
  const service = new FakeServices(clock).catalog(...films).favorite('ann', 'hosted').services.favorites;
  const favorites = { transport: 'wire', connect: () => ({ service, close() {} }) };
  const gateway = await testGateway({ clock, store, replacements: { favorites: favorites as never } });
  onTestFinished(() => gateway.close());
  const { value } = fakes.outcome(gateway.app.get(RowsService).rows({ user: 'ann', limit: 9 }, requestContext(clock, {})));
  expect(value!.rows.map(({ id }) => id)).toEqual(['top-rated', 'because.hosted', 'genre.drama']);
});
