/** How an installed package gets its Node, from registries that the test runs itself. test/system/applications/install.long-spec.ts fetches the real one. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { cacheDirectory, fetchPinnedNode, NODE_VERSION } from '../../scripts/pinned-node.mjs';

it('runs the tests', () => expect(process.versions.node).toBe(NODE_VERSION));

it('is kept in the cache directory of the XDG specification, or where TRIPTYCH_CACHE says', () => {
  expect(cacheDirectory({})).toBe(path.join(homedir(), '.cache/triptych'));
  expect(cacheDirectory({ XDG_CACHE_HOME: '/var/caches' })).toBe('/var/caches/triptych');
  expect(cacheDirectory({ TRIPTYCH_CACHE: '~/cache' })).toBe(path.join(homedir(), 'cache'));
  expect(() => cacheDirectory({ TRIPTYCH_CACHE: 's3://cache' })).toThrow('expected a local path');
  expect(cacheDirectory({ XDG_CACHE_HOME: 'relative' })).toBe(path.join(homedir(), '.cache/triptych'));
  expect(cacheDirectory({ XDG_CACHE_HOME: '/var/caches', TRIPTYCH_CACHE: '/var/triptych' })).toBe('/var/triptych');
});

describe('is refused in a message that names the cause, and leaves nothing behind,', () => {
  let directory: string;
  let registry: Server;
  let origin: string;
  beforeEach(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-cache-'));
    registry = createServer((request, response) => {
      const [name] = request.url!.slice(1).split('/');
      if (request.url!.endsWith('.tgz')) return response.end('not the Node that was asked for');
      const version = { name, version: NODE_VERSION, dist: { tarball: `${origin}/${name}/-/${name}.tgz` } };
      response
        .setHeader('Content-Type', 'application/json')
        .end(JSON.stringify({ name, 'dist-tags': { latest: NODE_VERSION }, versions: { [NODE_VERSION]: version } }));
    });
    await new Promise<void>((resolve) => registry.listen(0, '127.0.0.1', resolve));
    origin = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
    vi.stubEnv('npm_config_registry', origin);
    vi.stubEnv('npm_config_cache', path.join(directory, 'npm'));
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    registry.close();
    rmSync(directory, { recursive: true });
  });
  const cache = () => path.join(directory, 'cache');
  const fetched = () => fetchPinnedNode(cache(), () => {}, '20.20.2');

  it('if the registry has something else under its name', async () => {
    await expect(fetched()).rejects.toThrow(
      `Triptych runs on Node ${NODE_VERSION}, but the package in the registry has the wrong hash`,
    );
    expect(readdirSync(cache())).toEqual([]);
  });

  it('if the registry cannot be reached', async () => {
    await new Promise((resolve) => registry.close(resolve));
    await expect(fetched()).rejects.toThrow(/has to be fetched once, and npm cannot reach its registry \(ECONNREFUSED\)/);
    expect(readdirSync(cache())).toEqual([]);
  });

  it('if the cache cannot be written', async () => {
    writeFileSync(cache(), 'a file');
    await expect(fetched()).rejects.toThrow(
      `${cache()} cannot be written (EEXIST): choose another cache directory with TRIPTYCH_CACHE.`,
    );
  });
});
