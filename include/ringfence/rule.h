/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Lets test builds disable one protocol rule at a time (mutation testing).
 *
 * RF_RULE(NAME, condition) normally evaluates to the condition. In a build with
 * -DRF_MUTANT=RF_MUTANT_NAME, it is always false for that one rule. The simulator must then
 * detect a violation. If it does not, the rule is either untested or unnecessary.
 *
 * ringfence-protocol(7) explains the purpose of each rule. Comments cite a rule as "rule BUSY",
 * and tests/lint/rules checks the names.
 */
#ifndef RINGFENCE_RULE_H
#define RINGFENCE_RULE_H

#ifdef RF_MUTANT
#include "mutants.h"
#define RF_RULE(name, condition) ((RF_MUTANT != RF_MUTANT_##name) && (condition))
#else
#define RF_RULE(name, condition) (condition)
#endif

#ifndef __force
#define __force
#endif

#endif
