/** The async context of routes, policies and store calls. The tenant of a request is set as an APM agent sets its span. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage, Server } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Controller, Get, Param, Put, Res } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import type { FastifyReply } from 'fastify';
import { concatMap, finalize, type Observable, of, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { gatewayAdmission, gatewayLimit } from '@app/circuit';
import { DECLARED_LIST_TABLES, zoneId, STORED_TABLES } from '@app/contracts';
import { defaultAdmission } from '@app/nest/http/admission';
import { ProtectedServices } from '@app/nest/services/protected-services';
import {
  AS_SERVICE,
  Context,
  FavoritesService,
  type RequestContext,
  RowEvents,
  StoreConnection,
  TriptychModule,
} from '../../../../apps/gateway/src/nest.js';
import { testGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { recordedLog } from '../../../../libs/observability/logging/testing/recorded-log.js';
import { connectListStore, startNode, whenReady } from '../../../../libs/published/src/store.js';
import { contextFor } from '../../../../libs/services/src/testing/transport-environment.js';
import { asTenant, Notes, TENANTS } from './scenarios.js';

const PATIENT_MS = 60_000;
const until = (condition: () => boolean) => vi.waitUntil(condition, { timeout: PATIENT_MS, interval: 2 });

/** Starts a gateway that handles each request as the tenant at the end of its path. */
async function tenantGateway(options: TestGatewayOptions) {
  const gateway = await testGateway(options);
  onTestFinished(() => gateway.close());
  const server: Server = gateway.app.getHttpServer();
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  let arrived = 0;
  server.emit = ((event: string, ...args: unknown[]) => {
    if (event !== 'request') return emit(event, ...args);
    arrived++;
    return asTenant(path.basename((args[0] as IncomingMessage).url!), () => emit(event, ...args));
  }) as typeof server.emit;
  return { ...gateway, url: await gateway.listen(), arrived: () => arrived };
}

describe("a route runs in its request's async context", () => {
  function waitingRoutes() {
    const notes = new Notes();
    const gate = Promise.withResolvers<void>();
    @Controller('v1/notes')
    class NotesController {
      @Get(':tenant')
      read(@Param('tenant') tenant: string) {
        notes.at(`read ${tenant}`, tenant);
        return gate.promise;
      }

      @Put(':tenant')
      write(@Param('tenant') tenant: string) {
        notes.at(`write ${tenant}`, tenant);
        return gate.promise;
      }
    }
    return { notes, open: gate.resolve, controllers: [NotesController] };
  }

  it('after a wait for admission', async () => {
    const { notes, open, controllers } = waitingRoutes();
    const queue = { ...gatewayAdmission, limit: { ...gatewayLimit, initial: 1, min: 1 } };
    const { url, admission } = await tenantGateway({ controllers, admission: { ...defaultAdmission, queue } });
    const responses = TENANTS.map((tenant) => fetch(`${url}/v1/notes/${tenant}`));
    await until(() => admission.state().lines.read.waiting === 2);
    open();
    await Promise.all(responses);
    expect(notes.report()).toEqual({ places: 'read ann, read bob, read cy', faults: [] });
  });

  it('after a wait for earlier requests on its connection', async () => {
    const { notes, open, controllers } = waitingRoutes();
    const { url, arrived } = await tenantGateway({ controllers });
    const socket = connect(Number(new URL(url).port), '127.0.0.1').resume();
    const headersOf = (tenant: string) => `host: test\r\ncontent-length: 0\r\n${tenant === 'cy' ? 'connection: close\r\n' : ''}`;
    socket.write(TENANTS.map((tenant) => `PUT /v1/notes/${tenant} HTTP/1.1\r\n${headersOf(tenant)}\r\n`).join(''));
    await until(() => arrived() === TENANTS.length);
    open();
    await once(socket, 'close');
    expect(notes.report()).toEqual({ places: 'write ann, write bob, write cy', faults: [] });
  });
});

it("an event stream runs in its request's async context, whoever changes the row or ends the stream", async () => {
  const notes = new Notes();
  const changes = new Subject<{ seen: Uint8Array; length: number }>();
  let watching = 0;
  @Controller('v1/changes')
  class ChangesController {
    constructor(private readonly events: RowEvents) {}

    @Get(':tenant')
    watch(@Param('tenant') tenant: string, @Context() context: RequestContext, @Res() reply: FastifyReply): Observable<null> {
      return this.events.serve(
        {
          row: { table: 'favorites', row: tenant },
          lastEventId: undefined,
          watch: () => (watching++, changes.pipe(finalize(() => notes.at('teardown', tenant)))),
          lengthOf: ({ length }) => length,
          eventsOf: ({ length }) => (notes.at(`list of ${length}`, tenant), of({ events: [], degraded: false })),
        },
        context,
        reply,
      );
    }
  }
  const { url, app, clock, drain } = await tenantGateway({ controllers: [ChangesController] });
  const bodies = TENANTS.map(async (tenant) => (await fetch(`${url}/v1/changes/${tenant}`)).text());
  await until(() => watching === TENANTS.length);
  for (const length of [1, 1_000]) asTenant('writer', () => changes.next({ seen: new Uint8Array(1), length }));
  clock.advance(1);
  drain.begin(app.getHttpServer(), () => {});
  await Promise.all(bodies);
  expect(notes.report()).toEqual({ places: 'list of 1, list of 1000, teardown', faults: [] });
});

it("a request continues in its own async context after a policy's verdict", async () => {
  const notes = new Notes();
  const gateway = await testGateway();
  onTestFinished(() => gateway.close());
  const { sharedLists } = gateway.app.get(ProtectedServices);
  const verdicts = new Subject<boolean>();
  sharedLists.policies.set('queue', { mayAccess: (_principal, _action, group) => (notes.at('policy', group), verdicts) });
  const rowOf = (group: string) => ({ table: DECLARED_LIST_TABLES.set, row: `${group}@queue` });
  const checks = notes.eachTenant((tenant) => sharedLists.check('read', rowOf(tenant), contextFor(1_000, gateway.clock)));
  asTenant('stranger', () => verdicts.next(true));
  await checks;
  expect(notes.report()).toEqual({ places: 'policy, value', faults: [] });
});

describe("the reply to a store call arrives in its caller's async context", () => {
  const add = (tenant: string) =>
    ({ table: 'favorites', row: tenant, item: 'heat-1995', operation: { kind: 'add', value: new Uint8Array(0) } }) as const;

  async function storeNode() {
    const directory = mkdtempSync(path.join(tmpdir(), 'async-context-'));
    const running = await startNode({ zone: 'zone-a', directory, tables: STORED_TABLES });
    onTestFinished(async () => {
      await running.stop();
      rmSync(directory, { recursive: true });
    });
    return { ...running, cluster: { seeds: [running.address], clusterId: running.clusterId, zone: zoneId('zone-a') } };
  }

  it('from an embedded node, and through a connection', async () => {
    const notes = new Notes();
    const { node, cluster } = await storeNode();
    await notes.eachTenant((tenant) =>
      node
        .prepare(add(tenant), contextFor(PATIENT_MS))
        .pipe(concatMap(({ delta }) => node.commit({ ...add(tenant), delta: delta! }, contextFor(PATIENT_MS)))),
    );
    expect(notes.report()).toEqual({ places: 'value', faults: [] });

    const connection = connectListStore({ ...cluster, nodeName: 'tool' });
    onTestFinished(() => connection.close());
    await whenReady(connection, PATIENT_MS);
    await notes.eachTenant((tenant) => connection.store.write({ ...add(tenant), item: 'alien-1979' }, contextFor(PATIENT_MS)));
    expect(notes.report()).toEqual({ places: 'value', faults: [] });
  });

  it('in an application', async () => {
    const notes = new Notes();
    const { cluster } = await storeNode();
    const options = { ...cluster, replicationFactor: 1, connectTimeoutMs: PATIENT_MS, log: recordedLog().log };
    const app = await (await Test.createTestingModule({ imports: [TriptychModule.forRoot(options)] }).compile()).init();
    onTestFinished(() => app.close());
    const { store } = app.get(StoreConnection);
    await notes.eachTenant((tenant) => store.write(add(tenant), contextFor(PATIENT_MS)));
    await notes.eachTenant((user) => app.get(FavoritesService).page({ user, limit: 1 }, AS_SERVICE));
    expect(notes.report()).toEqual({ places: 'value', faults: [] });
  });
});
