/** Formats a startup error: one line for an external cause, such as a setting, file or port, and a stack trace for a bug. */
import { ConfigurationError, type StoreConfiguration } from '@app/environment';
import { TriptychError } from '@app/contracts';

/** @param configuration null if the configuration could not be read */
export function startFailure(error: unknown, configuration: Pick<StoreConfiguration, 'nodeId' | 'dataDirectory'> | null): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof ConfigurationError) return error.message;
  if (configuration === null) return error.stack ?? error.message;
  const { nodeId, dataDirectory } = configuration;
  const { code, syscall, address, port } = error as NodeJS.ErrnoException & { address?: string; port?: number };
  if (syscall === 'listen') {
    return `${nodeId} cannot listen on ${address}:${port}: ${code === 'EADDRINUSE' ? 'the port is in use' : error.message}`;
  }
  if (error instanceof TriptychError) {
    const message =
      error.details['setting'] === 'replicationFactor'
        ? error.message.replace('replicationFactor', 'TRIPTYCH_REPLICATION_FACTOR')
        : error.message;
    return `${nodeId}: ${message}${error.message.includes(dataDirectory) ? '' : ` (${dataDirectory})`}`;
  }
  const isOutside = syscall !== undefined || error.name === 'Error';
  return isOutside ? `${nodeId}: ${error.message}` : (error.stack ?? error.message);
}
