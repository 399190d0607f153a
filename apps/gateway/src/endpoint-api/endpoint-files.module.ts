import { type DynamicModule, Module } from '@nestjs/common';
import { type Environment, localPath } from '@app/environment';
import { clientOf } from '@app/services';
import { ListsModule } from '@app/nest/lists/lists.module';
import { ServicesModule } from '@app/nest/services/services.module';
import { EndpointsModule } from './endpoints.module.js';
import { exportsIn } from './own-endpoints.js';

/** Registers the endpoints, services and lists that the files in `TRIPTYCH_ENDPOINTS` export. */
@Module({})
export class EndpointFilesModule {
  /**
   * Returns no module if the variable is not set.
   * @throws ConfigurationError if a file cannot be loaded, or if no file exports an endpoint, a service or a list
   */
  static async load({ TRIPTYCH_ENDPOINTS: given }: Environment): Promise<DynamicModule[]> {
    if (!given) return [];
    const { endpoints, services, lists } = await exportsIn(localPath(given, 'TRIPTYCH_ENDPOINTS'));
    const providers = services.map(({ declaration, implementation }) => ({
      service: clientOf(declaration),
      useValue: implementation,
    }));
    const imports = [
      ServicesModule.forFeature(...providers),
      ListsModule.forFeature(...lists),
      EndpointsModule.forFeature(...endpoints),
    ];
    return [{ module: EndpointFilesModule, imports }];
  }
}
