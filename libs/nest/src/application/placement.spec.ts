import { afterEach, expect, it, vi } from 'vitest';
import { placementOf } from './placement.js';

afterEach(() => void vi.unstubAllEnvs());

it.each([undefined, ''])('the options seeds and data apply if the variables of a credential are %j', (value) => {
  vi.stubEnv('TRIPTYCH_CREDENTIAL', value).stubEnv('TRIPTYCH_CREDENTIAL_FILE', value);
  for (const options of [{ seeds: 'a:1' }, { seeds: 'a:1', data: undefined }, { seeds: undefined }])
    expect(placementOf(options as never)).toEqual({ connection: options, host: null });
  const data = import.meta.dirname;
  for (const options of [{ data }, { data, seeds: undefined }]) expect(() => placementOf(options as never)).toThrow(data);
});
