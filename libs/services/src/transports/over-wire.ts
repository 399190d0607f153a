/** Calls a service over the wire protocol. */
import { type WireAddress, WireClient } from '@app/wire';
import { remoteService } from '../remote/remote-service.js';
import type { Transport } from './transport.js';

export function overWire(address: WireAddress): Transport {
  return {
    transport: 'wire',
    connect(declaration, { wire }) {
      const client = new WireClient({ ...wire, address });
      client.connect();
      return { service: remoteService(declaration, client), close: () => client.close() };
    },
  };
}
