/**
 * Runs a gateway and a store node as one Nest hybrid application.
 *
 * The store node starts first. On shutdown, Nest drains the HTTP server before it closes the microservice, so the gateway's last
 * requests can still use the node.
 */
import { CLUSTER_AGENT, exitWhenExpelled } from '@app/cluster-agent';
import {
  ConfigurationError,
  type Environment,
  gatewayConfiguration,
  storeConfiguration,
  type StoreConfiguration,
} from '@app/environment';
import { finishStoreNode, logListening, prepareStoreNode, startFailure } from '@app/favorites-service';
import { startGateway } from '@app/gateway';
import { saveMemoryWhenIdle, unlessAborted } from '@app/runtime';
import { StoreTransport } from '@app/store/module';
import { systemClock } from '@app/time';
import { createServerApplication } from './server.module.js';

/** Resolves once both roles are listening. A failed start exits with code 2 for an invalid configuration, and 1 otherwise. */
export async function runServer(store: Environment, gateway: Environment): Promise<void> {
  let configuration: StoreConfiguration | null = null;
  try {
    saveMemoryWhenIdle(systemClock.activity);
    systemClock.activity.start();
    configuration = storeConfiguration(store);
    // Report the gateway's invalid variables before the store node opens its directory.
    gatewayConfiguration(gateway);
    await start(configuration, store, gateway);
  } catch (error) {
    process.stderr.write(`${startFailure(error, configuration)}\n`);
    process.exit(error instanceof ConfigurationError ? 2 : 1);
  }
}

async function start(configuration: StoreConfiguration, store: Environment, gateway: Environment): Promise<void> {
  const { options, stop } = await prepareStoreNode(configuration, store);
  const app = await createServerApplication(options, gateway);
  // If only the gateway is removed, the store node must keep running.
  exitWhenExpelled(app.get(CLUSTER_AGENT.store), options.log);
  try {
    await app.startAllMicroservices();
    logListening(app);
    // A stop signal must be able to abort the start, because during a migration the gateway can wait indefinitely for its
    // settings.
    await unlessAborted(
      startGateway(app, () => finishStoreNode(app)),
      stop.signal,
    );
  } catch (error) {
    await app.get(StoreTransport).close(0);
    await finishStoreNode(app);
    if (!stop.signal.aborted) throw error;
    options.log.info('stopped');
    process.exit(0);
  }
  // The gateway handles signals from here on, because it must keep serving for TRIPTYCH_DRAIN_MS.
  stop.release();
}
