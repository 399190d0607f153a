import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zoneId } from '@app/contracts';
import { expect, it, onTestFinished } from 'vitest';
import { environmentOf } from './child-environment.js';
import { planCluster, portCountOf } from './cluster-plan.js';
import { requireMemcached } from './local-cache.js';

/** Returns a check against a PATH whose only program is a memcached with this shell script. */
function checkWith(script: string | null): () => void {
  const PATH = mkdtempSync(path.join(tmpdir(), 'triptych-path-'));
  onTestFinished(() => rmSync(PATH, { recursive: true }));
  if (script !== null) writeFileSync(path.join(PATH, 'memcached'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return () => requireMemcached({ PATH });
}

it.each([
  [null, 'it is not on the PATH'],
  ['echo memcached 1.6.9', 'the PATH has version 1.6.9'],
  ['exit 1', '`memcached -V` failed'],
])('explains how to install memcached (%s)', (script, found) =>
  expect(checkWith(script)).toThrow(
    `needs memcached 1.6.10 or later, but ${found}: install it with \`apt-get install memcached\``,
  ),
);

it.each(['1.6.10', '1.10.0'])('accepts memcached %s', (version) => expect(checkWith(`echo memcached ${version}`)).not.toThrow());

it('puts the caches between the initial processes, which keep their ports, and the nodes that joined later', () => {
  const layout = { zones: 3, nodesPerZone: 2 };
  const changes = { added: [{ name: 'a3', zone: zoneId('zone-a') }], removed: [] };
  const initial = planCluster(layout, 3000, '/data').processes;
  const { processes } = planCluster({ ...layout, hasCache: true }, 3000, '/data', { changes });
  expect(processes.slice(0, initial.length)).toEqual(initial);
  expect(processes.slice(initial.length).map(({ name, zone, port }) => `${name} ${zone} ${port}`)).toEqual([
    'cache-a zone-a 3030',
    'cache-b zone-b 3031',
    'cache-c zone-c 3032',
    'a3 zone-a 3033',
  ]);
  expect(portCountOf({ ...layout, hasCache: true }, changes)).toBe(36);
});

it('replaces the inherited cache variables of a gateway only if the cluster has caches', () => {
  const inherited = { TRIPTYCH_CACHE_NODES: 'zone-a=mine:1', TRIPTYCH_CACHE_TLS_DIR: '/tls' };
  const variablesWith = (hasCache: boolean): NodeJS.ProcessEnv => {
    const plan = planCluster({ zones: 2, nodesPerZone: 1, hasCache }, 3000, '/data');
    return environmentOf(plan.processes[1]!, plan, { clusterId: 'c', secretFile: '/s', adminTokenFile: '/t' }, inherited);
  };
  expect(variablesWith(false)).toMatchObject(inherited);
  expect(variablesWith(true)).toMatchObject({
    TRIPTYCH_CACHE_NODES: 'zone-a=127.0.0.1:3015 zone-b=127.0.0.1:3016',
    TRIPTYCH_CACHE_TLS_DIR: undefined,
  });
});
