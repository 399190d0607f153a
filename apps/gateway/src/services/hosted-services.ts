/**
 * Connects to services that other teams run as separate processes (`TRIPTYCH_SERVICES`), over the wire protocol. They get the
 * same circuits, deadlines and fallbacks as the built-in services. See examples/rows-service.ts.
 */
import { remoteService, serviceDeclarations, type Services } from '@app/services';
import { WireClient, type WireAddress, type WireClientOptions } from '@app/wire';

export interface HostedServices {
  readonly services: Partial<Services>;
  readonly close: () => void;
}

/** Opens the connections immediately. Lost connections are reopened automatically. */
export function hostedServices(
  addresses: Partial<Record<keyof Services, WireAddress>>,
  options: Omit<WireClientOptions, 'address'>,
): HostedServices {
  const hosts = Object.entries(addresses).map(([name, address]) => ({
    name: name as keyof Services,
    client: new WireClient({ ...options, address }),
  }));
  for (const { client } of hosts) client.connect();
  return {
    services: Object.fromEntries(
      hosts.map(({ name, client }) => [name, remoteService<unknown>(serviceDeclarations[name], client)]),
    ),
    close: () => hosts.forEach(({ client }) => client.close()),
  };
}
