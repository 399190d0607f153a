/** Starts the parts of a gateway process in dependency order, and stops them after a drain. */
import type { AddressInfo } from 'node:net';
import { followSettings } from '@app/settings';
import { systemClock } from '@app/time';
import { catchError, EMPTY, lastValueFrom } from 'rxjs';
import { startAccessControl, warnOfOpenDoor } from '../access/access-control.js';
import { createGateway } from '../app.module.js';
import { rehearse } from '../health/rehearsal.js';
import type { Drain } from '../http/drain.js';
import { listen } from '../http/listening-sockets.js';
import { connectBackends } from './connect-backends.js';
import type { ProcessContext } from './process-context.js';
import { processPorts } from './process-ports.js';
import { serveOperators } from './serve-operators.js';

export interface RunningGateway {
  readonly httpPort: number;
  readonly drain: Drain;
  /** Drains the HTTP connections, then stops everything else. Call it once. */
  stop(): Promise<void>;
}

/** Resolves when the gateway is listening, which can be before it is ready. */
export async function startGateway(context: ProcessContext): Promise<RunningGateway> {
  const { configuration, endpoints, tracing, log } = context;
  const { auth, host, httpPort, warmsUp } = configuration;
  const backends = connectBackends(context);
  const { engine, hosted, settings } = backends;
  const access = auth === null ? null : await startAccessControl(auth, systemClock, log);
  if (access === null) warnOfOpenDoor(host, log);
  if (backends.faults !== null) log.warn('faults can be injected through the admin port: do not use this in production');

  const ports = processPorts(context, backends, access);
  const gateway = await createGateway(ports, undefined, undefined, endpoints);
  const { app, drain, admission, services, warmUp } = gateway;
  const followingSettings = followSettings(settings, { store: engine.store, clock: systemClock }).subscribe();
  engine.begin();
  const stopWarmUp = warmUp.begin(warmsUp ? rehearse(ports, engine) : undefined);
  admission.eventLoopLag.start();
  const stopOperators = await serveOperators(context, backends, ports, gateway);

  // During a migration, the settings determine which of the two stores serves requests.
  if (engine.migration !== null) await backends.settingsRead;
  const extraServers = await listen(app, { host, port: httpPort });
  const followingCatalog = services.catalog.following$.subscribe();

  const stop = async (): Promise<void> => {
    await new Promise<void>((resolve) => drain.begin(app.getHttpServer(), resolve, extraServers));
    await lastValueFrom((engine.migration?.leave() ?? EMPTY).pipe(catchError(() => EMPTY)), { defaultValue: null });
    followingCatalog.unsubscribe();
    followingSettings.unsubscribe();
    stopWarmUp();
    access?.stop();
    const operatorsStopped = stopOperators();
    ports.errorLog.flush();
    engine.close();
    hosted.close();
    await Promise.all([app.close(), operatorsStopped, tracing?.stop()]);
  };
  return { httpPort: (app.getHttpServer().address() as AddressInfo).port, drain, stop };
}
