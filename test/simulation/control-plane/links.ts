/** Decides which packets pass between the machines, for both the wire and the admin ports. */
import type { Address } from '@app/environment';
import type { SimMessage } from '@app/store/testing';

export interface Cut {
  readonly separates: (from: string, to: string) => boolean;
  readonly isAdminOnly: boolean;
}

export class Links {
  readonly cuts = new Set<Cut>();
  /** By machine: the highest port that other machines can connect to. Connections in the other direction are not affected. */
  readonly firewalls = new Map<string, number>();
  /** The wire address of each store node. */
  readonly nodes = new Map<string, Address>();

  isFirewalled({ host, port }: Address): boolean {
    return port > (this.firewalls.get(host) ?? Infinity);
  }

  passesOnWire({ from, to, isReply }: SimMessage): boolean {
    const [source, target] = [this.nodes.get(from), this.nodes.get(to)];
    if (source === undefined || target === undefined || source.host === target.host) return true;
    for (const cut of this.cuts) if (!cut.isAdminOnly && cut.separates(source.host, target.host)) return false;
    return isReply || !this.isFirewalled(target);
  }

  passesToAdminPort(from: string, target: Address): boolean {
    return from === target.host || !(this.isFirewalled(target) || [...this.cuts].some((cut) => cut.separates(from, target.host)));
  }
}
