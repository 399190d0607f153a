import { createHmac } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { seal, unseal } from './seal.js';

it('is HMAC-SHA256 as node:crypto has it, whatever was sealed before under whichever key', async () => {
  const bytes = (minLength: number) => fc.uint8Array({ minLength, maxLength: 300 });
  await fc.assert(
    fc.property(
      fc.array(bytes(16), { minLength: 1, maxLength: 3 }),
      fc.array(fc.tuple(fc.nat(2), fc.string(), bytes(0))),
      (keys, bodies) => {
        for (const [which, owner, body] of bodies) {
          const key = keys[which % keys.length]!;
          const size = Buffer.alloc(4);
          size.writeUInt32BE(Buffer.byteLength(owner));
          const mac = createHmac('sha256', key)
            .update('what for')
            .update(size)
            .update(owner)
            .update(body)
            .digest()
            .subarray(0, 16);
          const text = seal('what for', owner, body, [{ id: 'k', key }]);
          expect(text).toBe(Buffer.concat([body, mac]).toString('base64url'));
          expect(unseal('what for', owner, text, [...keys.map((each) => ({ id: 'k', key: each }))])).toEqual(Buffer.from(body));
        }
      },
    ),
  );
});
