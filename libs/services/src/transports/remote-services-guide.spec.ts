/** docs/extend/remote-services.md: runs its HTTP example through a protected client, and compares its code with tested code. */
import { readFileSync } from 'node:fs';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { opossumCircuit } from '@app/circuit';
import { ServiceRegistry } from '../client/service-registry.js';
import { read } from '../declaration/method-declaration.js';
import { defineService } from '../declaration/service-declaration.js';
import { type HttpHandler, loopbackHttp } from '../testing/loopback-http.js';
import { contextFor, gatewayEnvironment } from '../testing/transport-environment.js';
import { overHttp } from './over-http.js';

const textOf = (path: string): string => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');

const recommendations = defineService('recommendations', {
  similar: read({
    request: z.object({ film: z.string(), limit: z.number() }),
    reply: z.object({ films: z.array(z.string()) }),
    http: 'GET /films/{film}/similar',
  }),
  search: read({
    request: z.object({ text: z.string() }),
    reply: z.array(z.object({ film_id: z.string() })).transform((hits) => ({ films: hits.map((hit) => hit.film_id) })),
    http: { route: 'GET /search', query: ({ text }) => ({ q: text, type: 'film' }), onStatus: { 404: () => [] } },
  }),
});

const BODIES: Readonly<Record<string, unknown>> = {
  '/v2/films/heat-1995/similar?limit=5': { films: ['ronin-1998'] },
  '/v2/films/odd/similar?limit=5': { films: 7 },
  '/v2/search?q=the%20heat&type=film': [{ film_id: 'heat-1995' }],
};
const healthy: HttpHandler = ({ url = '' }, response) =>
  response.writeHead(url in BODIES ? 200 : 404).end(JSON.stringify(BODIES[url]));

/** @param timeoutMs the service's timeout, half of which is the delay of a hedge */
async function clientOn(ownZone: HttpHandler, timeoutMs: number, declaration = recommendations) {
  const [a, b] = await Promise.all([loopbackHttp(ownZone), loopbackHttp(healthy)]);
  const registry = new ServiceRegistry({
    ...gatewayEnvironment(),
    name: 'gateway-a',
    makeCircuit: opossumCircuit,
    settings: { current: { requestTimeoutMs: 5_000, pageTime: 1, services: {} } },
    requireAccess: () => {},
    log: { error: () => {} },
    tracing: null,
  });
  onTestFinished(async () => {
    await Promise.all([...registry.close(), a.close(), b.close()]);
  });
  await import('undici');
  const transport = overHttp({ a: `${a.url}/v2`, b: `${b.url}/v2` });
  return registry.register({ ...declaration, policy: { timeoutMs, hedge: true } }, transport);
}

describe('the guide to remote services', () => {
  it('calls, adapts and validates an HTTP service', async () => {
    const { similar, search } = await clientOn(healthy, 4_000);
    expect(await firstValueFrom(similar({ film: 'heat-1995', limit: 5 }, contextFor()))).toEqual({ films: ['ronin-1998'] });
    expect(await firstValueFrom(search({ text: 'the heat' }, contextFor()))).toEqual({ films: ['heat-1995'] });
    expect(await firstValueFrom(search({ text: 'nothing' }, contextFor()))).toEqual({ films: [] });
    await expect(firstValueFrom(similar({ film: 'odd', limit: 5 }, contextFor()))).rejects.toMatchObject({
      code: 'SERVICE_REPLY_INVALID',
    });
  });

  it('uses the fallback after a 404 only if the method asks for it', async () => {
    const options = { http: 'GET /unknown', fallback: () => 'none' };
    const methods = { similar: read({ ...options, fallbackOn: ['ITEM_NOT_FOUND'] }), search: read(options) };
    const { similar, search } = await clientOn(healthy, 4_000, defineService('recommendations', methods) as never);
    expect(await firstValueFrom(similar({ film: 'new', limit: 5 }, contextFor()))).toMatchObject({
      value: 'none',
      degraded: true,
    });
    await expect(firstValueFrom(search({ text: 'new' }, contextFor()))).rejects.toMatchObject({ code: 'ITEM_NOT_FOUND' });
  });

  it("gets a reply from another zone while the gateway's zone hangs", async () => {
    const { similar } = await clientOn(() => {}, 300);
    expect(await firstValueFrom(similar({ film: 'heat-1995', limit: 5 }, contextFor()))).toEqual({ films: ['ronin-1998'] });
  });

  it('quotes the declaration above and the hosted example', () => {
    const blocks = [...textOf('docs/extend/remote-services.md').matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code]) => code!);
    const block = (start: string): string => blocks.find((code) => code.startsWith(start))!;
    expect(readFileSync(new URL(import.meta.url), 'utf8')).toContain(block('const recommendations').split('class ')[0]);
    for (const start of ['@Controller', 'const strategy']) expect(textOf('examples/rows-service.ts')).toContain(block(start));
  });
});
