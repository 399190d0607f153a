import { type DynamicModule, Module, type Type } from '@nestjs/common';
import { type Environment, localPath } from '@app/environment';
import { OperatorInterfaces } from '@app/nest/admin/operator-interfaces';
import { LiveConfiguration } from '@app/nest/process/live-configuration';
import { EndpointFilesModule } from '../endpoint-api/endpoint-files.module.js';
import { BackgroundWork } from './background-work.js';

/** The root of a running gateway. It adds the parts that a test of the application does not need. */
@Module({ providers: [BackgroundWork, LiveConfiguration, OperatorInterfaces] })
export class ProcessModule {
  /** @throws ConfigurationError if the files in `TRIPTYCH_ENDPOINTS` cannot be loaded */
  static async around(application: Type | DynamicModule, environment: Environment): Promise<DynamicModule> {
    const { TRIPTYCH_ENDPOINTS: given } = environment;
    const files = given && localPath(given, 'TRIPTYCH_ENDPOINTS');
    return { module: ProcessModule, imports: [application, ...(files ? [await EndpointFilesModule.load(files)] : [])] };
  }
}
