import { Module } from '@nestjs/common';
import { EndpointsModule } from '@app/film-platform/endpoints/endpoints.module';
import { ENDPOINTS } from '../endpoints/endpoints.js';

/** The home page and the other built-in endpoints, which are composed of several services. */
@Module({ imports: [EndpointsModule.forFeature(...ENDPOINTS)] })
export class HomeModule {}
