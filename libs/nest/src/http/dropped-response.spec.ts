import { expect, it, onTestFinished } from 'vitest';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

it('applies a write and drops its response for a service, but not for a device or after an error', async () => {
  const gateway = await testGateway(knownCallers());
  onTestFinished(() => gateway.close());
  const list = `${await gateway.listen()}/v1/users/ann/favorites`;
  const add = (film: string, authorization: string): Promise<number | string> =>
    fetch(`${list}/${film}`, { method: 'PUT', headers: { authorization, 'drop-response': '1', 'if-none-match': '*' } }).then(
      ({ status }) => status,
      () => 'dropped',
    );
  expect(await add('heat-1995', 'ann')).toBe(200);
  expect(await add('alien-1979', 'drill service')).toBe('dropped');
  expect(await add('alien-1979', 'drill service')).toBe(412);
  expect(gateway.admission.state().inFlight).toBe(0);
  expect(gateway.logged).toEqual([]);
});
