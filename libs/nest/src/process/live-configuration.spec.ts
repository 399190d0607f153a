import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { clusterSecrets, newSecret, secretOf } from '@app/admin-api';
import { type ClusterAgent, ClusterState } from '@app/cluster-agent';
import type { GatewayConfiguration } from '@app/environment';
import { createLogger } from '@app/logging';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { SimClock } from '@app/time';
import type { ClusterConnection } from '../store/cluster-connection.js';
import { LiveConfiguration } from './live-configuration.js';

function runningGateway() {
  const directory = mkdtempSync(path.join(tmpdir(), 'live-configuration-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const secretFile = path.join(directory, 'secret');
  writeFileSync(secretFile, newSecret(), { mode: 0o600 });
  const clock = new SimClock();
  const state = new ClusterState({}, clock);
  const secrets = clusterSecrets(secretFile);
  const log = createLogger({ role: 'gateway' }, 'warn', { write() {} });
  const settings = new LiveSettings({ ...DEFAULT_SETTINGS, logLevel: 'warn' });
  const [configuration, agent] = [{ secretFile } as GatewayConfiguration, { state } as ClusterAgent];
  new LiveConfiguration(configuration, agent, secrets, {} as ClusterConnection, clock, log, settings).onModuleInit();
  return { secretFile, clock, state, secrets, log, settings };
}

it('the token secrets follow the file unless it is broken, and then the cluster state once that has secrets', () => {
  const { secretFile, clock, state, secrets } = runningGateway();
  const [inFile, inState] = [newSecret(), newSecret()];
  for (const contents of [inFile, 'broken']) {
    writeFileSync(secretFile, contents);
    clock.advance(5_000);
    expect(secrets).toEqual([secretOf(inFile)]);
  }
  state.set({ 'token-secrets': [inState, inFile] });
  expect(secrets).toEqual([secretOf(inState), secretOf(inFile)]);
});

it('the log level follows the setting, also in child loggers, and returns to the level of the process when it is unset', () => {
  const { log, settings } = runningGateway();
  const child = log.child({ traceId: 't' });
  const levelAfter = (version: number, text: string | null): string => {
    const value = Buffer.from(JSON.stringify({ after: version - 1, atMs: 0, by: 'ann', set: { 'log-level': text } }));
    settings.take({ kind: 'full', items: [{ item: `00000000${version}-00000000`, value }] } as never);
    return child.level;
  };
  expect([levelAfter(1, 'debug'), levelAfter(2, null)]).toEqual(['debug', 'warn']);
});
