/** The gateway process: reads its settings, connects to the store, listens, and drains when it is stopped. */
import 'reflect-metadata';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { ADMIN_HOST, adminServer, adminToken, clusterSecrets, faultRoutes, loopDelayRoute } from '@app/admin-api';
import { ConnectionLog, SummarizedLog, createLogger } from '@app/logging';
import { saveMemoryWhenIdle, tuneV8, releaseIn } from '@app/runtime';
import { serveMetrics } from '@app/metrics';
import { answerHelp, usageOfProcess } from '@app/terminal';
import { ConfigurationError, gatewayConfiguration, PROCESS_VARIABLES } from '@app/environment';
import { tracingOf } from '@app/tracing';
import { DEFAULT_SETTINGS, followSettings, LiveSettings } from '@app/settings';
import { configuredEngine } from '@app/engines';
import { genreLookup, type GenreOf, storedFilms } from '@app/services';
import { processIdentity } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { LinkFaults, tcpNetwork, tlsNetwork } from '@app/wire';
import { catchError, EMPTY, lastValueFrom } from 'rxjs';
import { startAccessControl, warnOfOpenDoor } from './access/access-control.js';
import { AchievedLevels } from './admin/achieved-levels.js';
import { adminState } from './admin/admin-state.js';
import { gatewayMetrics } from './admin/gateway-metrics.js';
import { servicesState } from './admin/services-state.js';
import { settingsRoutes } from './admin/settings-routes.js';
import { createGateway } from './app.module.js';
import type { FilmIndex } from './catalog/film-index.js';
import { ENDPOINTS } from './endpoints/endpoints.js';
import { endpointsIn } from './endpoints/own-endpoints.js';
import type { GatewayPorts } from './gateway-ports.js';
import { FirstSettings } from './health/first-settings.js';
import { readinessObstacle } from './health/health-routes.js';
import { rehearse } from './health/rehearsal.js';
import { allowEverything } from './access/policy.js';
import { listen } from './http/listening-sockets.js';
import { gatewayMonitor } from './monitor/gateway-monitor.js';
import { RejectionLog } from './monitor/rejection-log.js';
import { hostedServices } from './services/hosted-services.js';
import { storedServices } from './services/stored-services.js';

/** This file is apps/gateway/main.js of a build. */
const BUILD = path.join(import.meta.dirname, '../..');

async function main(): Promise<void> {
  answerHelp(usageOfProcess('Serves the REST API of one zone.', PROCESS_VARIABLES.gateway));
  saveMemoryWhenIdle();
  const configuration = gatewayConfiguration(process.env);
  const { nodeId, zone, clusterId, host, httpPort, adminPort, ...rest } = configuration;
  const endpoints = rest.endpointsFile === undefined ? [] : endpointsIn(rest.endpointsFile);
  const release = releaseIn(BUILD);
  const named = release === null ? {} : { release };
  const log = createLogger({ role: 'gateway', node: nodeId, zone }, rest.logLevel);
  const tracing = await tracingOf({ role: 'gateway', node: nodeId, zone, release }, process.env, {
    log,
    problems: new SummarizedLog(log, systemClock),
  });
  const secrets = clusterSecrets(rest.secretFile);
  const token = adminToken(rest.adminTokenFile);
  const accessControl = rest.auth === null ? null : startAccessControl(rest.auth, systemClock, log);
  const faults = rest.faults ? new LinkFaults() : null;
  const tls = rest.tls === undefined ? null : tlsNetwork({ ...rest.tls, clock: systemClock });
  const network = tls ?? tcpNetwork();
  const { perUser, perAddress = Infinity } = rest.limits;
  const settingsKnown = Promise.withResolvers<void>();
  const settings = new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: perUser, addressLimit: perAddress }, (version) => {
    log.info({ settingsVersion: version }, 'following the settings');
    lists.migration?.settingsChanged();
    settingsKnown.resolve();
  });
  const connections = new ConnectionLog(log, systemClock);
  const rejections = new RejectionLog(log, systemClock);
  const onConnection = connections.outgoing;
  const lists = configuredEngine(configuration, { network, onConnection, ...named, ...(faults && { faults }) }, BUILD, settings);
  const { genreOf } = genreLookup(storedFilms(lists.store), systemClock);
  /** Set once the gateway exists. It knows the genres of the whole catalog, so most adds need no call for them. */
  let films: FilmIndex | null = null;
  const knownGenreOf: GenreOf = (film, context) => {
    const known = films?.genreOf(film);
    return known === undefined ? genreOf(film, context) : known;
  };
  const identity = processIdentity({ clusterId, name: nodeId, role: 'gateway', ...named });
  const hosted = hostedServices(rest.hostedServices, {
    identity,
    network,
    onConnection,
    clock: systemClock,
    random: systemRandom,
    ...(faults && { faults }),
  });
  // The store is being connected meanwhile.
  const access = await accessControl;
  const levels = new AchievedLevels();
  const firstSettings = new FirstSettings(settings, systemClock);
  const ports: GatewayPorts = {
    gatewayId: nodeId,
    release,
    zone,
    services: { ...storedServices(lists.store, zone, systemClock, knownGenreOf), ...hosted.services },
    sessionMemory: lists.sessionMemory,
    circuitMachine: 'opossum',
    obstacle: () => access?.obstacle() ?? lists.obstacle() ?? firstSettings.obstacle(),
    storeState: () => ({ ...lists.state() }),
    tlsState: () => tls?.state() ?? null,
    corsOrigins: rest.corsOrigins,
    levels,
    ...(tracing !== null && { tracing }),
    accessPolicy: access?.accessPolicy ?? allowEverything,
    ...(access !== null && { authenticator: access.authenticator }),
    settings,
    addressHeader: rest.limits.addressHeader,
    secrets,
    clock: systemClock,
    random: systemRandom,
    log,
    errorLog: rejections,
    keepAliveMs: rest.keepAliveMs,
  };
  if (access === null) warnOfOpenDoor(host, log);
  if (faults !== null) log.warn('faults can be injected through the admin port: do not use this in production');
  const { app, drain, counters, admission, services, warmUp } = await createGateway(ports, undefined, undefined, [
    ...ENDPOINTS,
    ...endpoints,
  ]);
  const followingSettings = followSettings(settings, { store: lists.store, clock: systemClock }).subscribe();
  lists.begin();
  const endWarmUp = warmUp.begin(configuration.warmsUp ? rehearse(ports, lists) : undefined);
  admission.eventLoopLag.start();
  const changePorts = {
    store: lists.migration?.unheld ?? lists.store,
    clock: systemClock,
    random: systemRandom,
    copies: configuration.replicationFactor,
  };
  const obstacle = () => readinessObstacle(ports, drain, warmUp)?.message ?? null;
  const monitor = gatewayMonitor({
    ports,
    identity,
    lists,
    services,
    admission,
    counters,
    connections,
    notReadyReason: obstacle,
  });
  const calls = [
    adminState(ports, drain, counters, admission, monitor),
    servicesState(services),
    loopDelayRoute(),
    ...settingsRoutes(settings, process.env, changePorts),
  ];
  const admin = adminServer([...calls, ...faultRoutes(faults && { links: faults }, log, systemClock)], {
    token,
    random: systemRandom,
    log,
  });
  await admin.listen({ host: ADMIN_HOST, port: adminPort });
  const figures = {
    names: { role: 'gateway', node: nodeId, zone, clusterId, release },
    isReady: () => obstacle() === null,
    counters,
    levels,
    admission,
    services,
    store: () => lists.state(),
    tls: () => tls?.state() ?? null,
    problems: () => monitor.status().problems,
    settings,
    migration: lists.migration,
  };
  const endMetrics =
    rest.metrics === undefined ? () => {} : serveMetrics(rest.metrics, { metrics: () => gatewayMetrics(figures), obstacle, log });
  // They say which of two stores serves.
  if (lists.migration !== null) await settingsKnown.promise;
  const extraServers = await listen(app, { host, port: httpPort });
  films = services.catalog.index;
  const following = services.catalog.following$.subscribe();

  let cancelNotice = (): void => {};
  const stop = (why: string): void => {
    cancelNotice();
    if (drain.begun) return;
    log.info({ why }, 'draining');
    const drained = async (): Promise<void> => {
      await lastValueFrom((lists.migration?.leave() ?? EMPTY).pipe(catchError(() => EMPTY)), { defaultValue: null });
      following.unsubscribe();
      followingSettings.unsubscribe();
      endWarmUp();
      access?.stop();
      monitor.stop();
      rejections.flush();
      lists.close();
      hosted.close();
      endMetrics();
      void Promise.all([app.close(), admin.close(), tracing?.stop()]).then(() => {
        log.info('stopped');
        process.exit(0);
      });
    };
    drain.begin(app.getHttpServer(), () => void drained(), extraServers);
  };
  process.once('SIGTERM', () => {
    process.once('SIGTERM', () => stop('a second SIGTERM'));
    if (rest.drainNoticeMs === 0 || drain.begun) return stop('SIGTERM');
    log.info({ drainNoticeMs: rest.drainNoticeMs }, 'reporting not ready, still serving');
    cancelNotice = drain.announce(rest.drainNoticeMs, () => stop('SIGTERM'));
  });
  process.once('SIGINT', () => stop('SIGINT'));
  process.once('disconnect', () => stop('the supervisor is gone'));

  tuneV8();
  const listening = { http: (app.getHttpServer().address() as AddressInfo).port, admin: adminPort };
  log.info({ host, ...listening, release }, 'listening');
  process.send?.({ type: 'listening', ports: listening });
}

main().catch((error: unknown) => {
  // Problems that the operator can fix (a setting, a file, a port in use) are printed as one line, others with their stack.
  const isFixable =
    error instanceof ConfigurationError || (error instanceof Error && ('syscall' in error || error.name === 'Error'));
  const text = error instanceof Error ? (isFixable ? error.message : error.stack) : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(1);
});
