/**
 * Where one DNS name sends devices. The routing is stored in a TXT record at `_triptych.NAME`, which changes in the same
 * transaction as the addresses. It proves who owns the name, and remembers the addresses of drained regions, so no command needs a
 * region's store.
 */
import { isIP, isIPv6 } from 'node:net';
import { CommandError } from '@app/terminal';

export interface Target {
  readonly region: string;
  /** An IPv4 or IPv6 address. */
  readonly address: string;
  /** 0 to 255. A target with weight 0 is absent from responses. */
  readonly weight: number;
  readonly isDrained: boolean;
}

export interface Routing {
  readonly owner: string;
  /** Incremented by each change. */
  readonly generation: number;
  readonly ttlS: number;
  readonly targets: readonly Target[];
}

export const ADDRESS_TYPES = ['A', 'AAAA'] as const;

export const addressTypeOf = (address: string): 'A' | 'AAAA' => (isIPv6(address) ? 'AAAA' : 'A');

export const ownerRecordOf = (name: string): string => `_triptych.${name}`;

/** Returns the targets that appear in responses. */
export const publishedIn = (routing: Routing | null): Target[] =>
  routing?.targets.filter(({ weight, isDrained }) => weight > 0 && !isDrained) ?? [];

/** Returns the strings of the TXT record. None contains a character that DNS would need to escape. */
export const encodeRouting = ({ owner, generation, ttlS, targets }: Routing): string[] => [
  `triptych=1 owner=${owner} generation=${generation} ttl=${ttlS}`,
  ...targets.map(({ region, address, weight, isDrained }) => `${region} ${address} ${weight}${isDrained ? ' drained' : ''}`),
];

/**
 * Finds the routing among the TXT records of `_triptych.NAME`. Other records, such as those of a wildcard, are ignored.
 * @throws CommandError if the record is damaged, or has a newer format
 */
export function decodeRouting(records: readonly (readonly string[])[]): Routing | null {
  const [strings, ...others] = records.filter(([head]) => head?.startsWith('triptych='));
  if (strings === undefined) return null;
  const invalid = (): CommandError =>
    new CommandError(`the ownership record was edited, or written by a newer release: ${JSON.stringify(strings).slice(0, 200)}`);
  const head = /^triptych=1 owner=([\w.~-]+) generation=([1-9]\d{0,14}) ttl=([1-9]\d{0,5})$/.exec(strings[0]!);
  if (head === null || others.length > 0) throw invalid();
  const targets = strings.slice(1).map((text): Target => {
    const [, region = '', address = '', weight, drained] =
      /^([\w.~-]+) ([\da-f.:]+) (0|[1-9]\d{0,2})( drained)?$/.exec(text) ?? [];
    if (isIP(address) === 0 || Number(weight) > 255) throw invalid();
    return { region, address, weight: Number(weight), isDrained: drained !== undefined };
  });
  return { owner: head[1]!, generation: Number(head[2]), ttlS: Number(head[3]), targets };
}
