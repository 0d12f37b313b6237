/** The gateway. */
import '../gateway/main.ts';
