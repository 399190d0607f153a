/** TLS to fake nodes whose certificates have only DNS names, or only addresses. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TlsOptions } from 'node:tls';
import type { CqlSessionOptions } from '@app/cassandra-store';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { HAS_OPENSSL, namedCertificate } from '../../../test/support/named-certificates.js';
import { openCqlSession } from './driver.js';
import { fakeCassandra } from './testing/fake-cassandra.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-tls-'));
afterAll(() => rmSync(directory, { recursive: true }));

function pemOf(names: string): { readonly cert: string; readonly key: string } {
  const { cert, key } = namedCertificate(directory, names);
  return { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') };
}

/** Opens a session and reads once. @returns the names that the nodes received by SNI */
async function connect(
  names: string,
  host: string,
  tls: Partial<CqlSessionOptions['tls']> = {},
  server: TlsOptions = {},
): Promise<string[]> {
  const own = pemOf(names);
  const sent = new Set<string>();
  const SNICallback: TlsOptions['SNICallback'] = (name, done) => {
    sent.add(name);
    done(null);
  };
  const cassandra = await fakeCassandra('eu', { ...own, ...server, SNICallback });
  onTestFinished(() => cassandra.close());
  const contactPoints = [{ host, port: cassandra.contactPoints[0]!.port }];
  const session = await openCqlSession({ contactPoints, datacenter: 'eu', rack: 'zone-b', tls: { ca: own.cert, ...tls } });
  onTestFinished(() => session.close());
  await session.execute({ query: 'SELECT', parameters: [] }, { consistency: 'LOCAL_ONE', timeoutMs: 10_000 });
  return [...sent];
}

// macOS has no 127.0.0.2 unless somebody adds it.
describe.skipIf(!HAS_OPENSSL || process.platform === 'darwin')('a session over TLS', () => {
  it('sends and expects the configured name', async () => {
    expect(await connect('DNS:nodes.test', '127.0.0.1', { serverName: 'nodes.test' })).toEqual(['nodes.test']);
    await expect(connect('DNS:nodes.test,IP:127.0.0.1', '127.0.0.1', { serverName: 'other.test' })).rejects.toThrow(
      /other\.test/,
    );
  });

  it('otherwise accepts the name of a contact point, or the address of the node', async () => {
    expect(await connect('DNS:localhost', 'localhost')).toEqual(['localhost']);
    expect(await connect('IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3', 'localhost')).toEqual(['localhost']);
  });

  it('names the setting that helps with another certificate', async () => {
    await expect(connect('DNS:nodes.test', '127.0.0.1')).rejects.toThrow(/DNS:nodes\.test.*TRIPTYCH_CASSANDRA_SERVER_NAME/);
    await expect(connect('IP:127.0.0.9', 'localhost')).rejects.toThrow(/TRIPTYCH_CASSANDRA_SERVER_NAME/);
  });

  it('presents a client certificate', async () => {
    const client = pemOf('DNS:client.test');
    const server = { ca: client.cert, requestCert: true };
    expect(await connect('DNS:nodes.test', '127.0.0.1', { serverName: 'nodes.test', client }, server)).toEqual(['nodes.test']);
    await expect(connect('DNS:nodes.test', '127.0.0.1', { serverName: 'nodes.test' }, server)).rejects.toThrow(
      /All host\(s\) tried/,
    );
  });
});
