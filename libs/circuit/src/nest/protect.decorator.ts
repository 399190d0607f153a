/**
 * The decorator gets its circuit through property injection. Each instance therefore uses the circuits of its own application, in
 * every injection scope and before any lifecycle hook has run. An application without `CircuitModule` does not start.
 */
import { Inject } from '@nestjs/common';
import { inCallerContext } from '@app/caller-context';
import { assert } from '@app/contracts';
import { defer, fromEvent, lastValueFrom, map, type MonoTypeOperatorFunction, Observable, takeUntil, tap } from 'rxjs';
import { observableOf } from '../observable-of.js';
import { withFallback } from '../operators/with-fallback.js';
import { type MethodPolicy, MethodProtections, type ProtectedMethod } from './method-protections.js';

type Method = (this: any, ...args: any[]) => unknown;

/** The timeout, retries, hedge, bulkhead and fallback that `@Protect` applies to one method. */
export interface ProtectOptions extends MethodPolicy {
  /**
   * Supplies the result if the call fails or is rejected, but not after a 4xx `HttpException` or a programming error. It is a
   * function, or the name of a method of the same class. It receives the error and then the call's arguments, and returns a
   * value, a Promise or an Observable. If it fails too, the caller gets the original error.
   */
  readonly fallback?: string | ((this: any, error: unknown, ...args: any[]) => unknown);
}

const SIGNAL_INDEX = Symbol('index of the AttemptSignal parameter');

/**
 * Sends the calls of a provider's or controller's method through a circuit. Methods that name the same circuit share it. Adds
 * the errors CIRCUIT_OPEN, CIRCUIT_SATURATED and CIRCUIT_TIMEOUT.
 *
 * The method must be `async`, or declare that it returns a Promise or an Observable. An Observable is cold: the method runs once
 * per subscription and attempt. Nest must create the instance: a call fails if `new` or `useFactory` created it, or if its
 * constructor makes the call. Every attempt and the fallback run in the async context of the caller or subscriber.
 * @throws InvariantViolation when the class is defined, if the method does not meet these conditions
 */
export function Protect(circuit: string, { fallback, ...policy }: ProtectOptions = {}): MethodDecorator {
  return (prototype, key, descriptor: PropertyDescriptor) => {
    const name = `${prototype.constructor.name}.${String(key)}`;
    const original: Method = descriptor.value;
    assert(
      typeof original === 'function' && typeof prototype !== 'function',
      `@Protect can only decorate an instance method, and ${String(key)} is not one`,
    );
    const isPromise = returnsPromise(original, Reflect.getOwnMetadata('design:returntype', prototype, key), name);
    const signalIndex: number | undefined = Reflect.getOwnMetadata(SIGNAL_INDEX, prototype, key);
    assert(
      typeof fallback !== 'string' || typeof Reflect.get(prototype, fallback) === 'function',
      `the fallback of ${name} is not a method of its class: ${String(fallback)}`,
    );
    const operatorOf = injectOperator(prototype, { ...policy, circuit, name });

    function call(instance: any, args: unknown[]): Observable<unknown> {
      const attempt = (given: unknown[]) => observableOf(original.apply(instance, given));
      const attempt$ = signalIndex === undefined ? defer(() => attempt(args)) : withSignal(attempt, args, signalIndex);
      let result$ = attempt$.pipe(operatorOf(instance));
      if (fallback !== undefined) {
        const substitute: Method = typeof fallback === 'string' ? instance[fallback] : fallback;
        result$ = result$.pipe(
          withFallback((error) => observableOf(substitute.call(instance, error, ...args))),
          map(({ value }) => value),
        );
      }
      const signal = signalIndex === undefined ? undefined : (args[signalIndex] as AbortSignal | undefined);
      return signal === undefined ? result$ : result$.pipe(untilAborted(signal));
    }

    descriptor.value = function (this: object, ...args: unknown[]): unknown {
      const result$ = inCallerContext(defer(() => call(this, args)));
      return isPromise ? lastValueFrom(result$) : result$;
    };
    // Decorators such as @Get store their metadata on the function, and Nest finds other metadata by the function's name.
    Object.defineProperties(descriptor.value, { name: { value: original.name }, length: { value: original.length } });
    for (const entry of Reflect.getOwnMetadataKeys(original))
      Reflect.defineMetadata(entry, Reflect.getOwnMetadata(entry, original), descriptor.value);
  };
}

/**
 * Marks a parameter of a `@Protect` method that receives an AbortSignal for each attempt. The signal aborts when the attempt
 * times out, loses to a hedge, or is cancelled. A caller can pass its own signal in this position to cancel the whole call.
 */
export function AttemptSignal(): ParameterDecorator {
  return (prototype, key, index) => Reflect.defineMetadata(SIGNAL_INDEX, index, prototype, key!);
}

/** The kind of result must be known without calling the method, because an open circuit does not call it. */
function returnsPromise(method: Method, declared: { prototype?: object } | undefined, name: string): boolean {
  const members = declared?.prototype ?? {};
  if (method.constructor.name === 'AsyncFunction' || 'then' in members) return true;
  assert(
    'subscribe' in members,
    `@Protect cannot tell what ${name} returns. Make it async, or declare its return type as Promise or Observable. ` +
      'Import Observable without the "type" keyword.',
  );
  return false;
}

/** Makes Nest give each instance its operator, and returns the function that reads the operator from an instance. */
function injectOperator(prototype: object, method: ProtectedMethod): (instance: any) => MonoTypeOperatorFunction<unknown> {
  // Nest quotes this description if it cannot inject the property.
  const injected = Symbol(`@Protect on ${method.name} needs CircuitModule.forRoot() in the application's imports`);
  const operator = Symbol(method.name);
  Object.defineProperty(prototype, injected, {
    set(protections: MethodProtections) {
      Object.defineProperty(this, operator, { value: protections.operatorOf(method), configurable: true });
    },
  });
  Inject(MethodProtections)(prototype, injected);
  return (instance) => {
    assert(
      instance?.[operator] !== undefined,
      `${method.name} has no circuit. Let Nest create the instance, without "new" or useFactory, and do not call the method ` +
        'from the constructor.',
    );
    return instance[operator];
  };
}

/** Aborts the signal only if the attempt is abandoned, because a result such as a `Response` may still be in use. */
function withSignal(attempt: (args: unknown[]) => Observable<unknown>, args: unknown[], index: number): Observable<unknown> {
  return defer(() => {
    const abort = new AbortController();
    const given = Object.assign([...args], { [index]: abort.signal });
    return attempt(given).pipe(tap({ unsubscribe: () => abort.abort() }));
  });
}

function untilAborted(signal: AbortSignal): MonoTypeOperatorFunction<unknown> {
  signal.throwIfAborted();
  return takeUntil(fromEvent(signal, 'abort').pipe(tap(() => signal.throwIfAborted())));
}
