/** The addresses of a service: one address, a list, or a map from zone to either. */
export type Addresses<Address = string> = OneOrMore<Address> | { readonly [zone: string]: OneOrMore<Address> };
type OneOrMore<Address> = Address | readonly Address[];

export interface Located<Address> {
  readonly address: Address;
  /** Null if the addresses were not given by zone. */
  readonly zone: string | null;
}

/**
 * Lists each address with its zone.
 * @param parse converts one address, and throws if it is invalid
 * @throws Error if the service or a zone has no address
 */
export function readAddresses<Address>(addresses: Addresses<unknown>, parse: (address: unknown) => Address): Located<Address>[] {
  const zones: [string | null, unknown][] = isByZone(addresses) ? Object.entries(addresses) : [[null, addresses]];
  if (zones.length === 0) throw new Error('The service has no address.');
  return zones.flatMap(([zone, given]) => {
    const list = [given ?? []].flat();
    if (list.length === 0) throw new Error(`The service has no address${zone === null ? '' : ` in zone ${zone}`}.`);
    return list.map((address) => ({ address: parse(address), zone }));
  });
}

/** A single address can also be an object, such as `{ host, port }` or a URL. */
const isByZone = (addresses: unknown): addresses is object =>
  typeof addresses === 'object' && addresses !== null && !Array.isArray(addresses) && !('port' in addresses);
