import { type DynamicModule, Module, type Type } from '@nestjs/common';
import { OperatorInterfaces } from '../admin/operator-interfaces.js';
import { BackgroundWork } from './background-work.js';
import { LiveConfiguration } from './live-configuration.js';

/** The root of a running gateway. It adds the parts that a test of the application does not need. */
@Module({ providers: [BackgroundWork, LiveConfiguration, OperatorInterfaces] })
export class ProcessModule {
  static around(...modules: readonly (Type | DynamicModule)[]): DynamicModule {
    return { module: ProcessModule, imports: [...modules] };
  }
}
