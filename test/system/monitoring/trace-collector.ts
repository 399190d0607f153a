/** A stand-in for an OpenTelemetry collector that receives OTLP over HTTP. It decodes only JSON. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

interface ReceivedSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parent: string | undefined;
  readonly name: string;
  /** The process that recorded the span. */
  readonly instance: string | undefined;
  readonly resource: Readonly<Record<string, string | undefined>>;
  readonly isFailed: boolean;
}

/** The fields of an OTLP export request that are read here. */
interface Export {
  readonly resourceSpans: readonly {
    readonly resource: {
      readonly attributes: readonly { readonly key: string; readonly value: { readonly stringValue?: string } }[];
    };
    readonly scopeSpans: readonly {
      readonly spans: readonly {
        readonly traceId: string;
        readonly spanId: string;
        readonly parentSpanId?: string;
        readonly name: string;
        readonly status: { readonly code: number };
      }[];
    }[];
  }[];
}

export class TraceCollector {
  readonly spans: ReceivedSpan[] = [];
  readonly requests: { readonly url: string | undefined; readonly headers: IncomingHttpHeaders; readonly body: Buffer }[] = [];
  /** The HTTP status to respond with. */
  status = 200;

  private constructor(private readonly server: Server) {
    server.on('request', (request: IncomingMessage, response: ServerResponse) => void this.#receive(request, response));
  }

  static async listen(): Promise<TraceCollector> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new TraceCollector(server);
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  async #receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const { url, headers } = request;
    const body = Buffer.concat(chunks);
    this.requests.push({ url, headers, body });
    if (this.status !== 200 || headers['content-type'] !== 'application/json') return void response.writeHead(this.status).end();
    const { resourceSpans } = JSON.parse(body.toString()) as Export;
    for (const {
      resource: { attributes },
      scopeSpans,
    } of resourceSpans) {
      const resource = Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]));
      const instance = resource['service.instance.id'];
      for (const { traceId, spanId, parentSpanId, name, status } of scopeSpans.flatMap(({ spans }) => spans)) {
        this.spans.push({ traceId, spanId, parent: parentSpanId, name, instance, resource, isFailed: status.code === 2 });
      }
    }
    response.writeHead(200, { 'content-type': 'application/json' }).end('{}');
  }
}
