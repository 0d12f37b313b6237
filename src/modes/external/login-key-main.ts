/** `login-key-main.ts NAME KEY_FILE ID` prints a login key. The gateway runs it after a rotation, so that it never loads the key file. */
import { loginKeyOf } from '../../adapters/store/login-key.ts';

const [name = '', keyFile = '', id] = process.argv.slice(2);
process.stdout.write(loginKeyOf({ name, keyFile }, id));
