/** Clients and probes depend on the paths and bodies of the built-in routes, so an application's defaults must not change them. */
import { applyDecorators, Controller, SetMetadata, type Type, VERSION_NEUTRAL, type VersioningOptions } from '@nestjs/common';

const BUILT_IN = Symbol.for('triptych.built-in');
/** The metadata keys of `@Version` and `@SerializeOptions`. */
const VERSION = '__version__';
const SERIALIZE_OPTIONS = 'class_serializer:options';

export const ProtocolController = (path: string): ClassDecorator =>
  applyDecorators(
    Controller({ path, version: VERSION_NEUTRAL }),
    SetMetadata(BUILT_IN, true),
    // The bodies are plain objects, which have no `@Expose`.
    SetMetadata(SERIALIZE_OPTIONS, { strategy: 'exposeAll', excludeExtraneousValues: false }),
  );

/** Makes the built-in controllers serve these versions too, in place of those of an earlier call. */
export function setVersionAliases(controllers: readonly Type[], versions: VersioningOptions['defaultVersion'] = []): void {
  const all = [...new Set([VERSION_NEUTRAL, versions].flat())];
  for (const controller of controllers)
    if (Reflect.hasMetadata(BUILT_IN, controller))
      Reflect.defineMetadata(VERSION, all.length > 1 ? all : VERSION_NEUTRAL, controller);
}
