import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { secretOf } from '@app/admin-api';
import { authorityNameOf } from '@app/certificates';
import { expect, it } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { agentCluster, type TestProcess } from '../testing/agent-cluster.js';

const stagesAt =
  ({ agent }: TestProcess, route: string) =>
  async (stage: string, expected: readonly string[]): Promise<string[]> => {
    const call = { method: 'POST', path: route, body: { stage, expected }, timeoutMs: 5_000 } as const;
    return (await agent.call<{ ids: string[] }>(agent.options.name, call)).ids;
  };

it('the stages change the token secrets on other nodes, reject a stale caller, and reveal no secret', async () => {
  const cluster = agentCluster();
  const a = await cluster.init();
  const b = await cluster.join(a, 'b');
  const apply = stagesAt(a, 'token-secrets');
  const before = a.agent.tokenSecrets().map((key) => secretOf(key).id);
  const added = await apply('add', before);
  await expect(stagesAt(b, 'token-secrets')('add', before)).rejects.toThrow(errorWith('REQUEST_INVALID', 'rotation-in-progress'));
  expect(await apply('promote', added)).toEqual(added.toReversed());
  expect(b.agent.tokenSecrets().map((key) => secretOf(key).id)).toEqual(added.toReversed());
  const audit = JSON.stringify(a.agent.state.list('audit'));
  expect(audit).toContain('POST /admin/token-secrets');
  for (const key of b.agent.tokenSecrets()) expect(audit).not.toContain(key);
});

it('a node that was away during a CA rotation receives the new CA and a new certificate when it returns', async () => {
  const cluster = agentCluster();
  const { a, c } = await cluster.threeHosts();
  await c.stop();
  const apply = stagesAt(a, 'authorities');
  const added = await apply('add', a.agent.state.get('authorities')!.map(authorityNameOf));
  const [name] = await apply('retire', await apply('promote', added));
  expect(name).toBe(added[1]);

  const { store } = cluster.directoriesOf('c');
  await cluster.start(store, { zone: 'c' });
  const read = (file: string): string => readFileSync(path.join(store, 'tls', file), 'utf8');
  await cluster.eventually(() => expect(new X509Certificate(read('tls.crt')).issuer).toBe(name));
  expect(read('ca.crt')).toBe(a.agent.state.get('authorities')![0]!.certificate);
});

it.each([2, -20 * 365])('a CA is valid now and in a century, although its creator was %i days ahead', async (days) => {
  const cluster = agentCluster();
  const a = await cluster.init();
  cluster.skipAhead(days * 86_400_000);
  await stagesAt(a, 'authorities')('add', a.agent.state.get('authorities')!.map(authorityNameOf));
  for (const { certificate } of a.agent.state.get('authorities')!.toReversed()) {
    const { validFromDate, validToDate } = new X509Certificate(certificate);
    expect(validFromDate.getTime()).toBeLessThan(Date.now());
    expect(validToDate.getFullYear()).toBeGreaterThan(new Date().getFullYear() + 100);
  }
});
