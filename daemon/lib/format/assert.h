/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines assertions that are enabled in every build.
 *
 * A failed assertion terminates the process. That is safe, because lease renewals stop, the
 * gate closes at its deadline, and the other nodes fence this node. The program that links the
 * core supplies rf_assert_failed(). The daemon logs and aborts, and the simulator prints its
 * seed and trace.
 */
#ifndef RF_DAEMON_LIB_FORMAT_ASSERT_H
#define RF_DAEMON_LIB_FORMAT_ASSERT_H

[[noreturn]] void rf_assert_failed(const char *what, const char *file, int line);

#define rf_assert(x) ((x) ? (void)0 : rf_assert_failed(#x, __FILE__, __LINE__))

#endif
