/**
 * Schemathesis sends valid and invalid requests to a real gateway with access control, and compares each response with the OpenAPI
 * description. For a longer search, set TRIPTYCH_SCHEMATHESIS to further arguments, such as `--seed 7 --max-examples 200`.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { plainOutput } from '@app/terminal';
import { loadCatalog } from '../../../libs/local-cluster/src/startup/catalog-loader.js';
import { lacks } from '../../support/capability.js';
import { localCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';
import { NO_SCHEMATHESIS, runSchemathesis } from '../../support/schemathesis.js';

/** No generator can produce these signed values. If they were described, most requests would end with an invalid token. */
const SIGNED = new Set(['Session-Token', 'Retry-Token', 'cursor', 'retryToken']);

/** Removes the signed inputs from the description, and names a film of the catalog. */
function forFuzzing(key: string, value: any): unknown {
  if (value?.name === 'filmId' && value.in === 'path') return { ...value, example: 'heat-1995' };
  // A reference ends in the name of its parameter, and a number if the name has several descriptions.
  if (key === 'parameters' && Array.isArray(value))
    return value.filter(({ name, $ref }) => !SIGNED.has(name ?? $ref.replace(/^.*\/|-\d+$/g, '')));
  if (key === 'ChangeFavorites') delete value.properties.retryToken;
  return value;
}

describe.skipIf(lacks('schemathesis', NO_SCHEMATHESIS))('Schemathesis', () => {
  it('finds no response that breaks the description', async () => {
    const cluster = await localCluster({ nodesPerZone: 1, auth: true });
    onTestFinished(() => cluster.end());
    await loadCatalog(
      cluster.connection,
      plainOutput(() => {}),
      new AbortController().signal,
    );
    const url = cluster.gateway('a');
    const description = JSON.parse(await (await fetch(`${url}/docs/json`)).text(), forFuzzing);
    const token = await cluster.tokenFor({ user: 'fuzzer', role: 'service' });
    // Only a film that is in the list can be moved, which generated requests rarely arrange.
    const move = description.paths['/v1/users/{userId}/favorites/{filmId}'].patch;
    const at = move.parameters.findIndex(({ $ref }: { $ref?: string }) => $ref?.endsWith('/userId'));
    move.parameters[at] = { ...description.components.parameters.userId, example: 'mover' };
    move.requestBody.content['application/json'].example = { position: 'first' };
    const asService = { authorization: `Bearer ${token}` };
    await patientRequest(() => cluster.at('a').put('/v1/users/mover/favorites/heat-1995').set(asService));
    const { exitCode, report, exchanges } = await runSchemathesis(url, description, [
      ...['--header', `Authorization: Bearer ${token}`, '--seed', '1', '--max-examples', '20', '--no-shrink'],
      // These two checks compare requests with the description. It cannot express every rule, such as that a film must not be both
      // added and removed, or that an empty parameter counts as absent.
      ...['--checks', 'all', '--exclude-checks', 'positive_data_acceptance,negative_data_rejection'],
      // A stream never ends. answers-fit.spec.ts compares its events with the description.
      ...['--exclude-operation-id', 'watchFavorites'],
      ...(process.env['TRIPTYCH_SCHEMATHESIS']?.split(' ') ?? []),
    ]);
    expect(exitCode, report).toBe(0);
    console.log(report.slice(report.lastIndexOf('Test cases:')));
    // The run would prove little if every request were rejected.
    const routes = Object.entries<object>(description.paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
    );
    const successes = exchanges.filter(({ status }) => status < 300).map(({ method, path }) => `${method} ${path}`);
    const neverSucceeded = routes.filter((route) => {
      const pattern = new RegExp(`^${route.replaceAll(/\{\w+\}/g, '[^/]+')}$`);
      return !successes.some((one) => pattern.test(one));
    });
    expect(neverSucceeded).toEqual(['GET /v1/users/{userId}/favorites/events']);
  });
});
