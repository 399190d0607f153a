import type { Served } from '@app/circuit';
import { ERRORS, type ErrorCode, InvariantViolation, TriptychError } from '@app/contracts';
import { PROBLEMS } from '@app/http';
import { lastValueFrom, of, throwError } from 'rxjs';
import { expect, it } from 'vitest';
import { causeOf, orMissing } from './or-missing.js';

const served: Served<string> = { value: 'here', degraded: false };
const of$ = (error: unknown) => lastValueFrom(throwError(() => error).pipe(orMissing<string, null>(null)));

it('passes answers on unchanged, also earlier ones', async () => {
  expect(await lastValueFrom(of(served).pipe(orMissing(null)))).toBe(served);
  const earlier: Served<string> = { value: 'before', degraded: true, cause: new TriptychError('CIRCUIT_OPEN', 'open') };
  expect(await lastValueFrom(of(earlier).pipe(orMissing(null)))).toBe(earlier);
});

it('replaces errors with a 5xx status and names the code; client errors pass', async () => {
  for (const code of Object.keys(ERRORS) as ErrorCode[]) {
    const error = new TriptychError(code, 'as told');
    const heard = await of$(error).catch((passed: unknown) => passed);
    if (PROBLEMS[code].status < 500) expect(heard).toBe(error);
    else expect([heard, causeOf(heard as Served<null>)]).toEqual([{ value: null, degraded: true, cause: error }, code]);
  }
});

it('does not hide bugs of the page', async () => {
  for (const bug of [new InvariantViolation('broken'), new TypeError('undefined is no function'), new Error('any other')])
    await expect(of$(bug)).rejects.toBe(bug);
});

it('causeOf is null for parts that are not degraded', () => {
  expect(causeOf(served)).toBeNull();
});
