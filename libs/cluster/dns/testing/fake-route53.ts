/** Route 53's API on loopback: atomic batches, exact deletions, changes that are pending at first, and throttling. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export const field = (xml: string, name: string): string => new RegExp(`<${name}>(.*?)</${name}>`).exec(xml)?.[1] ?? '';
const keyOf = (set: string): string => ['Name', 'Type', 'SetIdentifier'].map((name) => field(set, name)).join(' ');
const failure = (code: string): [number, string] => [
  400,
  `<ErrorResponse><Error><Type>Sender</Type><Code>${code}</Code><Message>no</Message></Error></ErrorResponse>`,
];
const changeInfo = (root: string, id: number, status: string): [number, string] => [
  200,
  `<${root}><ChangeInfo><Id>/change/C${id}</Id><Status>${status}</Status></ChangeInfo></${root}>`,
];

export class FakeRoute53 {
  /** The XML of each record set. */
  sets = new Map<string, string>();
  /** The error codes of the next responses. */
  readonly failures: string[] = [];
  readonly #polled = new Set<number>();
  #changes = 0;
  readonly #server = createServer((request, response) => {
    void text(request).then((body) => {
      const [status, xml] = this.#respond(request.method!, request.url!, body);
      response.writeHead(status, { 'content-type': 'text/xml' }).end(xml);
    });
  });

  /** Returns the endpoint. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  add(name: string, type: string, value: string): void {
    const set = `<Name>${name}.</Name><Type>${type}</Type><TTL>60</TTL><ResourceRecords><ResourceRecord><Value>${value}</Value></ResourceRecord></ResourceRecords>`;
    this.sets.set(keyOf(set), set);
  }

  addressSets(name: string): string[] {
    return [...this.sets].filter(([key]) => key.startsWith(`${name}. A`)).map(([, set]) => set);
  }

  #respond(method: string, url: string, body: string): [number, string] {
    if (this.failures.length > 0) return failure(this.failures.shift()!);
    const id = Number(/\/change\/C(\d+)$/.exec(url)?.[1]);
    if (id > 0) {
      const status = this.#polled.has(id) ? 'INSYNC' : 'PENDING';
      this.#polled.add(id);
      return changeInfo('GetChangeResponse', id, status);
    }
    if (!url.includes('/hostedzone/Z1/')) return failure('NoSuchHostedZone');
    if (method === 'GET') {
      const sets = [...this.sets.values()].map((set) => `<ResourceRecordSet>${set}</ResourceRecordSet>`).join('');
      return [
        200,
        `<ListResourceRecordSetsResponse><ResourceRecordSets>${sets}</ResourceRecordSets></ListResourceRecordSetsResponse>`,
      ];
    }
    const next = new Map(this.sets);
    for (const [, change] of body.matchAll(/<Change>(.*?)<\/Change>/g)) {
      const set = field(change!, 'ResourceRecordSet').replace(/\.?<\/Name>/, '.</Name>');
      const isDelete = field(change!, 'Action') === 'DELETE';
      if (next.get(keyOf(set)) !== (isDelete ? set : undefined))
        return [
          400,
          '<InvalidChangeBatch><Messages><Message>the record set does not match</Message></Messages></InvalidChangeBatch>',
        ];
      if (isDelete) next.delete(keyOf(set));
      else next.set(keyOf(set), set);
    }
    this.sets = next;
    return changeInfo('ChangeResourceRecordSetsResponse', ++this.#changes, 'PENDING');
  }
}
