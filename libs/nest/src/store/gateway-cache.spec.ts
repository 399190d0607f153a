import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { firstValueFrom } from 'rxjs';
import { connectCache } from '@app/cache';
import { CassandraListStore, ListCache, stampedSessionMemory } from '@app/cassandra-store';
import { MemoryPartitions } from '@app/cassandra-store/testing';
import { gatewayConfiguration } from '@app/environment';
import type { MemoryListStore } from '@app/list-store/testing';
import { DEFAULT_SETTINGS } from '@app/settings';
import { SeededRandom, SimClock } from '@app/time';
import { ENVIRONMENT } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { recordedLog } from '../../../observability/logging/testing/recorded-log.js';
import { lacksMemcached, startMemcached } from '../../../../test/support/memcached.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { cacheConfigurationOf, gatewayCache } from './gateway-cache.js';

describe.skipIf(lacksMemcached())('with real memcached', { timeout: 30_000 }, () => {
  it('TRIPTYCH_CACHE_TLS_DIR supplies the authority and the client certificate, and a missing file is named', async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cache-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const configuration = gatewayConfiguration({ ...ENVIRONMENT, TRIPTYCH_CACHE_TLS_DIR: directory });
    const open = () => gatewayCache(configuration, recordedLog().log);
    expect(open).toThrow('cannot read ca.pem');

    const [key, cert, ca] = ['key', 'cert', 'ca'].map((name) => path.join(directory, `${name}.pem`)) as [string, string, string];
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=cache -addext subjectAltName=IP:127.0.0.1';
    execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
    copyFileSync(cert, ca);
    const server = await startMemcached([
      '-Z',
      '-o',
      `ssl_chain_cert=${cert},ssl_key=${key},ssl_ca_cert=${ca},ssl_verify_mode=2`,
    ]);
    onTestFinished(() => server.kill());
    const confirmed = async (): Promise<readonly string[]> => {
      const cache = open();
      const cacheNodes = [{ zone: 'zone-a', host: '127.0.0.1', port: server.port }];
      cache.configure(cacheConfigurationOf({ ...DEFAULT_SETTINGS, cacheNodes, cacheTimeoutMs: 5_000 }, 'test'));
      const written = await firstValueFrom(cache.app({ name: 'x', ttlMs: 9_000 }).set('k', 1)).finally(() => cache.close());
      return written.confirmed;
    };
    expect(await confirmed()).toEqual(['zone-a']);
    rmSync(cert);
    expect(await confirmed()).toEqual([]);
  });

  it('with cache-lists, the session token carries the digest from one request to the next', async () => {
    const server = await startMemcached();
    const cache = connectCache({ zone: 'zone-a', nodes: `zone-a=${server.address}`, timeoutMs: 5_000 });
    let isOn = true;
    const listCache = new ListCache(cache, () => isOn);
    const store = new CassandraListStore({
      partitions: new MemoryPartitions(),
      clock: new SimClock(),
      random: new SeededRandom(1),
      listCache,
    });
    const gateway = await testGateway({ store: store as unknown as MemoryListStore, sessionMemory: stampedSessionMemory });
    onTestFinished(async () => {
      cache.close();
      await Promise.all([gateway.close(), server.kill()]);
    });
    let token = '';
    const ask = async (method: string, film = '', consistency = 'session'): Promise<string> => {
      const headers = { 'session-token': token, ...(method === 'GET' && { consistency }) };
      const reply = await gateway.ask(method, `/v1/users/ann/favorites${film}`, { headers });
      token = reply.headers['session-token']!;
      return `${reply.status} ${reply.body?.items?.length} ${reply.headers['cache-status']}`;
    };
    await ask('PUT', '/heat-1995');
    expect([await ask('GET'), await ask('GET')]).toEqual(['200 1 lists; fwd=miss', '200 1 lists; hit']);
    await ask('DELETE', '/heat-1995');
    expect([await ask('GET'), await ask('GET')]).toEqual(['200 0 lists; fwd=miss', '200 0 lists; hit']);
    expect(await ask('GET', '', 'quorum')).toBe('200 0 undefined');
    isOn = false;
    expect(await ask('GET')).toBe('200 0 undefined');
  });
});
