/** Entry point of a store node. It opens the data directory, serves requests, drains on a signal, and exits on a fatal error. */
import 'reflect-metadata';
import path from 'node:path';
import { adminToken } from '@app/admin-api';
import { saveMemoryWhenIdle, tuneV8, releaseIn } from '@app/runtime';
import { SummarizedLog, createLogger } from '@app/logging';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { ConfigurationError, PROCESS_VARIABLES, storeConfiguration, type StoreConfiguration } from '@app/environment';
import { tracingOf } from '@app/tracing';
import { checkLayout, initialMembership, imbalancesOf } from '@app/store';
import { FullableDisk, openOrSetAside, type LmdbEngineOptions } from '@app/store/adapters';
import { DRAIN_GRACE_MS } from '@app/store/server';
import { SkewedClock, systemClock } from '@app/time';
import { tlsNetwork } from '@app/wire';
import { startFailure } from './start-failure.js';
import { startStoreProcess } from './store-process.js';
import { warmUp } from './warm-up.js';

/** Drain time after the supervisor has exited. It is short because the rest of the cluster is stopping too. */
const ORPHAN_GRACE_MS = 500;

/** In a build, this file is apps/favorites-service/main.js. */
const BUILD = path.join(import.meta.dirname, '../..');

let configuration: StoreConfiguration | null = null;

async function main(): Promise<void> {
  answerHelp(usageOfProcess('Runs one store node.', PROCESS_VARIABLES.store));
  saveMemoryWhenIdle();
  configuration = storeConfiguration(process.env);
  const { nodeId, zone, clusterId, dataDirectory, host } = configuration;
  const log = createLogger({ role: 'store', node: nodeId, zone }, configuration.logLevel);
  const { members, replicationFactor, survive } = configuration;
  const layout = checkLayout(members, replicationFactor, survive);
  if (!layout.ok) throw new ConfigurationError(`this layout cannot hold the data: ${layout.reason}`);
  const overZones = checkLayout(members, replicationFactor, 'zone');
  if (!overZones.ok) log.warn({ reason: overZones.reason }, 'this layout does not survive the loss of a zone');
  const unbalanced = imbalancesOf(initialMembership(members, replicationFactor, survive)).find(({ node }) => node === nodeId);
  if (unbalanced !== undefined)
    log.warn(unbalanced, 'the share of rows on this node does not match its weight, because each zone needs a replica');
  const token = adminToken(configuration.adminTokenFile);

  const die = (why: string, error?: unknown): void => {
    log.fatal({ err: error }, why);
    process.exit(1);
  };
  const stopping = new AbortController();
  const stop = (why: string, graceMs: number): void => {
    if (stopping.signal.aborted) return;
    stopping.abort();
    log.info({ why }, 'draining');
    const stopped = (): void => {
      log.info('stopped');
      process.exit(0);
    };
    // If startup fails, `startStoreProcess` closes the data directory itself, and the handler at the end of this file reports the
    // error.
    starting.then(
      (store) => store.stop(graceMs).then(stopped, (error: unknown) => die('shutdown failed', error)),
      () => {},
    );
  };
  // Install the handlers before opening the data directory, so that a signal during startup also closes the directory.
  process.once('SIGTERM', () => stop('SIGTERM', DRAIN_GRACE_MS));
  process.once('SIGINT', () => stop('SIGINT', DRAIN_GRACE_MS));
  process.once('disconnect', () => stop('the supervisor disconnected', ORPHAN_GRACE_MS));

  const { durability, periodicSyncMs } = configuration;
  const settings = { periodicSyncMs, cutsTail: durability === 'periodic' };
  const clock = configuration.faults ? new SkewedClock(systemClock) : systemClock;
  const { faults } = configuration;
  const fullable: { disk?: FullableDisk } = {};
  const wrapDisk: LmdbEngineOptions['wrapDisk'] = (disk) => (faults ? (fullable.disk = new FullableDisk(disk)) : disk);
  const opened = openOrSetAside({ directory: dataDirectory, clusterId, nodeId, clock, settings, wrapDisk });
  if (opened.setAside !== null)
    log.error(
      opened.setAside,
      'the data directory could not be opened and was set aside: this node will be rebuilt from the other replicas',
    );
  log.info({ recovery: opened.recovery, dataDirectory }, 'data directory open');
  const network = configuration.tls === undefined ? null : tlsNetwork({ ...configuration.tls, clock: systemClock });
  if (network?.state().mode !== 'required')
    log.warn('there is no access control: anyone who can reach this node can read and change every row');
  if (configuration.faults) log.warn('faults can be injected through the admin port: do not use this in production');

  const injectable = { ...(clock instanceof SkewedClock && { clock }), ...fullable };
  const release = releaseIn(BUILD);
  const tracing = await tracingOf({ role: 'store', node: nodeId, zone, release }, process.env, {
    log,
    problems: new SummarizedLog(log, systemClock),
  });
  const ports = { configuration, release, opened, adminToken: token, clock, network, injectable, tracing, log, die };
  const warm = configuration.warmsUp ? warmUp(dataDirectory, log, stopping.signal) : Promise.resolve();
  const starting = warm.then(() => startStoreProcess(ports));
  const store = await starting;
  if (stopping.signal.aborted) return;

  tuneV8();
  log.info({ host, ...store.ports, release }, 'listening');
  // The `disconnect` event is missed if the supervisor exits while this program is loading. In that case this send fails, and the
  // node stops.
  process.send?.({ type: 'listening', ports: store.ports }, (error) => {
    if (error !== null) stop('the supervisor disconnected', ORPHAN_GRACE_MS);
  });
}

main().catch((error: unknown) => {
  process.stderr.write(`${startFailure(error, configuration)}\n`);
  process.exit(error instanceof ConfigurationError ? 2 : 1);
});
