import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it, vi } from 'vitest';
import { runOn } from '../../../../apps/cli/src/testing/cluster-commands.js';
import type { ClusterHandle } from '../local-cluster.js';
import { stubClusters } from '../testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();

/** Returns each process's TLS mode and the name in its certificate. */
async function seenBy(cluster: ClusterHandle): Promise<Record<string, [mode: string | undefined, name: string | undefined]>> {
  const seen = cluster.processes.map(async ({ name, host, port }) => {
    const { TRIPTYCH_TLS, TRIPTYCH_TLS_DIR } = (await (await fetch(`http://${host}:${port}/`)).json()) as Record<
      string,
      string | undefined
    >;
    const certificate =
      TRIPTYCH_TLS_DIR && new X509Certificate(readFileSync(path.join(TRIPTYCH_TLS_DIR, 'tls.crt'))).subjectAltName;
    return [name, [TRIPTYCH_TLS, certificate]] as const;
  });
  return Object.fromEntries(await Promise.all(seen)) as Awaited<ReturnType<typeof seenBy>>;
}

it('a cluster has no TLS until it is asked for; then it stays, and each process has a certificate for its name', async () => {
  const plain = await stubs.cluster();
  expect((await seenBy(plain))['a1']).toEqual(['off', undefined]);
  await plain.stop();
  const protectedOne = await stubs.cluster({}, { tls: 'required' });
  const uri = `URI:triptych://${protectedOne.clusterId}`;
  const expected = {
    'round-robin': [undefined, undefined],
    'gateway-a': ['required', `${uri}/gateway/gateway-a`],
    'gateway-b': ['required', `${uri}/gateway/gateway-b`],
    a1: ['required', `${uri}/store/a1`],
    b1: ['required', `${uri}/store/b1`],
  };
  expect(await seenBy(protectedOne)).toEqual(expected);
  await protectedOne.stop();
  const again = await stubs.cluster();
  expect(await seenBy(again)).toEqual(expected);
  const status: string[] = [];
  await runOn(stubs.directory, ['status'], (line) => status.push(line));
  expect(status).toContain('TLS between processes is required');
  await again.stop();
  expect((await seenBy(await stubs.cluster({}, { fresh: true, zones: 1 })))['a1']).toEqual(['off', undefined]);
});

it('says in one line why there are no certificates', async () => {
  await (await stubs.open({}, { tls: 'required' })).stop();
  rmSync(path.join(stubs.directory, 'certificates', 'ca.key'));
  rmSync(path.join(stubs.directory, 'certificates', 'store'), { recursive: true });
  expect(await stubs.refusal({})).toMatch(/^cannot issue the certificates for TLS between processes: .*ca\.key is missing/);
});
