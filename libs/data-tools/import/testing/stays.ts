/** An application's module with a list whose rules JSON Schema cannot express. */
import { z } from 'zod';
import { type ClientClass, clientOf, defineList, type ListDeclaration } from '@app/services';

const room = z
  .string()
  .transform((text) => text.trim().toUpperCase())
  .pipe(z.string().length(2));
const value = z.object({ from: z.int(), to: z.int(), room }).refine(({ from, to }) => from < to, 'ends too early');

export const Stays: Pick<ClientClass<ListDeclaration>, 'declaration'> = clientOf(defineList('stays', { kind: 'map', value }));
