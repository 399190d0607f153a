/**
 * Closes the connections that the driver (4.10) leaks. When all nodes are disconnected, its control connection restarts from the
 * contact points, using code that was written for the first start. That code leaks in three ways:
 *
 * - It replaces the Host of the node that responds. The old Host still reconnects, and not even `shutdown` closes its connection.
 * - The new connection is watched twice. The next outage then starts two reconnections, which can overwrite each other's
 *   connection.
 * - It drops a connection without closing it if the node fails a query, or if the client is shut down meanwhile.
 *
 * The driver has no option for this, so its private methods are wrapped. Disabling the restart would be simpler, but only the
 * restart resolves the contact points again, and so finds nodes whose addresses have changed.
 */
import type { Client, Host } from 'cassandra-driver';

/** This interface and the next two describe private members of the driver. */
interface Connection {
  closeAsync(): Promise<void>;
}

interface PooledHost extends Host {
  /** Closes the host's connections and stops reconnecting. */
  shutdown(): Promise<void>;
}

interface ControlConnection {
  readonly initialized: boolean;
  readonly connection: Connection | null;
  readonly host: PooledHost | null;
  readonly _isShuttingDown: boolean;
  _initializeConnection(): Promise<void>;
  _createConnection(contactPoint: string): Promise<Connection>;
  _setHealthListeners(host: Host, connection: Connection): void;
}

const inBackground = (closing: Promise<void> | undefined): void => void closing?.catch(() => {});

/** Call this once, before the client connects. */
export function closeLostConnections(client: Client): void {
  client.on('hostRemove', (host: PooledHost) => inBackground(host.shutdown()));

  const control = (client as unknown as { readonly controlConnection: ControlConnection }).controlConnection;
  const initialize = control._initializeConnection.bind(control);
  const create = control._createConnection.bind(control);
  const watch = control._setHealthListeners.bind(control);
  /** The connections opened during the current initialization that are not in a pool yet. */
  const unpooled = new Set<Connection>();
  let isRestarting = false;

  control._createConnection = async (contactPoint: string): Promise<Connection> => {
    const connection = await create(contactPoint);
    unpooled.add(connection);
    return connection;
  };
  control._setHealthListeners = (host: Host, connection: Connection): void => {
    // After a restart, the driver calls this method a second time.
    if (!isRestarting) watch(host, connection);
  };
  control._initializeConnection = async (): Promise<void> => {
    isRestarting = control.initialized;
    try {
      await initialize();
      unpooled.delete(control.connection!);
    } finally {
      isRestarting = false;
      for (const connection of unpooled) inBackground(connection.closeAsync());
      unpooled.clear();
      if (control._isShuttingDown) inBackground(control.host?.shutdown());
    }
  };
}
