import { Injectable, type ModuleMetadata, NotFoundException, Scope, SetMetadata } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { SimClock } from '@app/time';
import { firstValueFrom, isObservable, NEVER, Observable, of, throwError } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { generalCall } from '../circuit-policy.js';
import { CircuitRegistry } from '../circuit-registry.js';
import { Diary } from '../testing/fake-call.js';
import { AttemptSignal, CircuitModule, type CircuitModuleOptions, Protect, type ProtectOptions } from './index.js';

const DOWN = new Error('billing is down');

async function compile(metadata: ModuleMetadata) {
  const app = await Test.createTestingModule(metadata).compile();
  onTestFinished(() => app.close());
  return app;
}

/** Returns an application whose provider has a protected method of each kind. Both methods delegate to `remote`. */
async function billing(options: ProtectOptions = {}, moduleOptions: CircuitModuleOptions = {}, scope = Scope.DEFAULT) {
  const remote = vi.fn<(id: string, signal?: AbortSignal) => any>();
  @Injectable({ scope })
  class Billing {
    readonly currency = 'EUR';

    @Protect('billing', options)
    watch(id: string): Observable<string> {
      return remote(id);
    }

    @Protect('billing', options)
    async find(id: string, @AttemptSignal() signal?: AbortSignal) {
      return remote(id, signal);
    }

    estimate(error: unknown, id: string): Promise<string> {
      return Promise.resolve(`${id} in ${this.currency}, because ${(error as Error).message}`);
    }
  }
  const clock = new SimClock();
  const another = () =>
    compile({ imports: [CircuitModule.forRoot({ machine: 'own', clock, ...moduleOptions })], providers: [Billing] });
  const app = await another();
  const circuit = app.get(CircuitRegistry).circuit('billing');
  return { app, another, Billing, service: await app.resolve(Billing), remote, clock, circuit };
}

const never = () => new Promise<never>(() => {});

describe('a protected method', () => {
  it('keeps its kind of result, also while the circuit that it shares with another method is open', async () => {
    const { service, remote } = await billing();
    remote.mockReturnValueOnce(of('a', 'b')).mockResolvedValueOnce('c').mockRejectedValue(DOWN);
    const watch$ = service.watch('1');
    expect(remote).not.toHaveBeenCalled();
    expect(new Diary(watch$).lines).toEqual(['a', 'b', 'complete']);
    expect(await service.find('2')).toBe('c');
    for (let call = 2; call < generalCall.volumeThreshold; call++) await expect(service.find('3')).rejects.toBe(DOWN);

    remote.mockClear();
    await expect(service.find('4')).rejects.toMatchObject({ code: 'CIRCUIT_OPEN' });
    expect(isObservable(service.watch('5'))).toBe(true);
    expect(new Diary(service.watch('5')).lines).toEqual(['CIRCUIT_OPEN']);
    expect(remote).not.toHaveBeenCalled();
  });

  it('keeps its name, and the metadata of the decorators above and below', () => {
    class Invoices {
      @SetMetadata('above', 1)
      @Protect('billing')
      @SetMetadata('below', 2)
      list(_year: number): Promise<void> {
        return Promise.resolve();
      }
    }
    const list = Reflect.get(Invoices.prototype, 'list');
    expect([list.name, list.length, Reflect.getMetadata('above', list), Reflect.getMetadata('below', list)]).toEqual([
      'list',
      1,
      1,
      2,
    ]);
  });

  it('is called again for each retry, within the budget', async () => {
    const { service, remote, clock } = await billing(
      { idempotent: true, retry: { backoffMs: 500 } },
      { extraLoad: { perCall: 0.1, burst: 2 } },
    );
    remote.mockReturnValue(throwError(() => DOWN));
    remote
      .mockReturnValueOnce(throwError(() => DOWN))
      .mockReturnValueOnce(throwError(() => DOWN))
      .mockReturnValueOnce(of('paid'));
    const diary = new Diary(service.watch('1'));
    clock.advance(1_500);
    expect(diary.lines).toEqual(['paid', 'complete']);
    await expect(firstValueFrom(service.watch('2'))).rejects.toBe(DOWN);
    expect(remote).toHaveBeenCalledTimes(4);
  });

  it('is not repeated after a timeout unless it is idempotent', async () => {
    const { service, remote, clock } = await billing({ idempotent: false, retry: true, timeoutMs: 100 });
    remote.mockImplementation(never);
    const charged = service.find('1');
    clock.advance(1_000);
    await expect(charged).rejects.toMatchObject({ code: 'CIRCUIT_TIMEOUT' });
    expect(remote).toHaveBeenCalledOnce();
  });

  it('times out, aborts its signal and counts against the circuit', async () => {
    const { service, remote, clock, circuit } = await billing({ timeoutMs: 100 });
    remote.mockImplementation(never);
    const found = service.find('1');
    clock.advance(99);
    expect(remote.mock.calls[0]![1]!.aborted).toBe(false);
    clock.advance(1);
    await expect(found).rejects.toMatchObject({ code: 'CIRCUIT_TIMEOUT', details: { timeoutMs: 100 } });
    expect(remote.mock.calls[0]![1]!.aborted).toBe(true);
    expect(circuit.statistics().window.failures).toBe(1);
  });

  it('is hedged, and only the signal of the losing attempt aborts', async () => {
    const { service, remote, clock } = await billing({ idempotent: true, hedge: { delayMs: 50 } });
    remote.mockImplementationOnce(never).mockResolvedValueOnce('second');
    const found = service.find('1');
    clock.advance(50);
    expect(await found).toBe('second');
    expect(remote.mock.calls.map(([, signal]) => signal!.aborted)).toEqual([true, false]);
  });

  it("is cancelled by its caller's signal, without a fallback or a failure", async () => {
    const { service, remote, circuit } = await billing({ fallback: () => 'fallback' });
    remote.mockImplementation(never);
    const caller = new AbortController();
    const found = service.find('1', caller.signal);
    caller.abort(new Error('hung up'));
    await expect(found).rejects.toThrow('hung up');
    await expect(service.find('2', caller.signal)).rejects.toThrow('hung up');
    expect(remote.mock.calls.map(([, signal]) => signal!.aborted)).toEqual([true]);
    expect(circuit.statistics()).toMatchObject({ inFlight: 0, totals: { cancelled: 1, failure: 0 } });
  });

  it.each([
    ['estimate', '7 in EUR, because billing is down'],
    [() => ['an', 'array'], ['an', 'array']],
    [() => undefined, undefined],
    [(_error: unknown, id: string) => of(id), '7'],
  ])('falls back to %s', async (fallback, result) => {
    const { service, remote } = await billing({ fallback });
    remote.mockImplementation(() => {
      throw DOWN;
    });
    expect([await service.find('7'), await firstValueFrom(service.watch('7'))]).toEqual([result, result]);
  });

  it.each([new NotFoundException(), new TypeError('a bug')])('never retries, hides or counts %s', async (error) => {
    const { service, remote, circuit } = await billing({ idempotent: true, retry: true, fallback: () => 'fallback' });
    remote.mockRejectedValue(error);
    for (let call = 0; call < 45; call++) await expect(service.find('1')).rejects.toBe(error);
    expect([remote.mock.calls.length, circuit.state]).toEqual([45, 'closed']);
  });

  it.each([Scope.REQUEST, Scope.TRANSIENT])(
    'shares its bulkhead between instances of scope %s, but not between applications',
    async (scope) => {
      const { app, another, Billing, service, remote } = await billing({ bulkhead: { capacity: 1, queueLength: 0 } }, {}, scope);
      remote.mockReturnValue(NEVER);
      const [sibling, stranger] = [await app.resolve(Billing), await (await another()).resolve(Billing)];
      expect(sibling).not.toBe(service);
      const lines = [service, sibling, stranger].map((instance) => new Diary(instance.watch('1')).lines);
      expect(lines).toEqual([[], ['CIRCUIT_SATURATED'], []]);
    },
  );

  it('is protected in a subclass, and while the application is still being created', async () => {
    const { Billing, remote } = await billing();
    @Injectable()
    class Subclass extends Billing {}
    remote.mockResolvedValue('early');
    const early = { provide: 'early', useFactory: (service: Subclass) => service.find('1'), inject: [Subclass] };
    const app = await compile({ imports: [CircuitModule.forRoot()], providers: [Subclass, early] });
    expect(app.get('early')).toBe('early');
    expect(app.get(CircuitRegistry).circuit('billing').statistics()).toMatchObject({
      machine: 'opossum',
      totals: { success: 1 },
    });
  });
});

describe('a mistake in the use of @Protect', () => {
  it('stops an application that lacks CircuitModule', async () => {
    const { Billing } = await billing();
    await expect(compile({ providers: [Billing] })).rejects.toThrow(/@Protect on Billing\.\w+ needs CircuitModule\.forRoot\(\)/);
  });

  it('fails the calls of an instance that Nest did not create, despite a fallback', async () => {
    const { Billing, remote } = await billing({ fallback: () => 'fallback' });
    await expect(new Billing().find('1')).rejects.toThrow('Billing.find has no circuit. Let Nest create the instance');
    expect(remote).not.toHaveBeenCalled();
  });

  it.each([
    [{ timeoutMs: 10_001 }, 'raise policies.billing.timeoutMs'],
    [{ timeoutMs: 0 }, 'timeoutMs must be'],
    [{ idempotent: true, retry: { attemptsMax: 0 } }, 'attemptsMax >= 1'],
    [{ retry: true }, 'add idempotent: true'],
    [{ hedge: { delayMs: 50 }, idempotent: false }, 'remove hedge'],
    [{ bulkhead: { capacity: 0 } }, 'capacity must be'],
    [{ fallback: 'estimat' }, 'the fallback of Billing.watch is not a method of its class: estimat'],
  ])('is reported at startup: %j', (options, message) => expect(billing(options)).rejects.toThrow(message));

  it('is reported for a method whose kind of result is unknown', () => {
    expect(() => {
      class Invoices {
        @Protect('billing')
        list() {
          return of(1);
        }
      }
      return Invoices;
    }).toThrow('@Protect cannot tell what Invoices.list returns');
  });
});
