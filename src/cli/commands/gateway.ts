import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import { readSettings } from '../../domain/settings.ts';
import { runGateway } from '../../modes/external/gateway.ts';
import type { Output } from '../../util/output.ts';

export const gateway = (options: Options, output: Output): Promise<never> =>
  runGateway(readSettings(sourcesOf(options, process.env)), output);
