/**
 * Schemathesis sends valid and invalid requests to a real gateway with access control, and compares each response with the OpenAPI
 * description. For a longer search, set TRIPTYCH_SCHEMATHESIS to further arguments, such as `--seed 7 --max-examples 200`.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { localCluster } from '../support/local-cluster.js';
import { NO_SCHEMATHESIS, runSchemathesis } from '../support/schemathesis.js';

/** No generator can produce these signed values. If they were described, most requests would end with an invalid token. */
const SIGNED = new Set(['Session-Token', 'Retry-Token', 'cursor', 'retryToken']);

function withoutSignedInputs(key: string, value: any): unknown {
  if (key === 'parameters') return (value as { name: string }[]).filter(({ name }) => !SIGNED.has(name));
  if (key === 'ChangeFavorites') delete value.properties.retryToken;
  return value;
}

describe.skipIf(lacks('schemathesis', NO_SCHEMATHESIS))('Schemathesis', () => {
  it('finds no response that breaks the description', async () => {
    const cluster = await localCluster({ zones: 1, nodesPerZone: 1, auth: true });
    onTestFinished(() => cluster.end());
    const url = cluster.gateway('a');
    const description = JSON.parse(await (await fetch(`${url}/docs/json`)).text(), withoutSignedInputs);
    const token = await cluster.tokenFor({ user: 'fuzzer', role: 'service' });
    const { exitCode, report, exchanges } = await runSchemathesis(url, description, [
      ...['--header', `Authorization: Bearer ${token}`, '--seed', '1', '--max-examples', '10', '--no-shrink'],
      // Some rules cannot be described, such as that a film must not be both added and removed.
      ...['--checks', 'all', '--exclude-checks', 'positive_data_acceptance'],
      // A stream never ends. answers-fit.spec.ts compares its events with the description.
      ...['--exclude-operation-id', 'watchFavorites'],
      ...(process.env['TRIPTYCH_SCHEMATHESIS']?.split(' ') ?? []),
    ]);
    console.log(report);
    expect(exitCode).toBe(0);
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
