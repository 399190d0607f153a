/**
 * Services that other teams host, each in its own process, reached over the wire (`TRIPTYCH_SERVICES`). They get the same circuits,
 * deadlines and fallbacks as the gateway's own. examples/rows-service.ts is such a process.
 */
import { remoteService, serviceDeclarations, type Services } from '@app/services';
import { WireClient, type WireAddress, type WireClientOptions } from '@app/wire';

export interface HostedServices {
  readonly services: Partial<Services>;
  readonly close: () => void;
}

/** @param addresses of the hosted services. Connections open now, and reopen by themselves when lost */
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
