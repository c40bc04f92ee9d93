// Code that answers a system call inside its process. `shortcut.rs` supplies the constants.
//
// It begins with the registers of the call, and with the address of the call's `syscall` in r11. It
// jumps there, or behind it if it has answered. Like that instruction, it destroys rcx and r11.
// It keeps the flags, on which rustix relies. It leaves the stack alone, because Go's have no room.
.macro shortcut_restore
    mov [rcx + {saved} + 24], rax
    mov rax, [rcx + {saved} + 16]
    add al, 0x7f                    // overflows if `seto` has stored 1
    sahf
    mov rax, [rcx + {saved} + 24]
    mov rbx, [rcx + {saved}]
    mov r12, [rcx + {saved} + 8]
.endm
.pushsection .rodata.tribunal_world_shortcut, "a"
.balign 16
.globl TRIBUNAL_WORLD_SHORTCUT
TRIBUNAL_WORLD_SHORTCUT:
    movabs rcx, {area}
    mov [rcx + {saved}], rbx
    mov [rcx + {saved} + 8], r12
    mov r12, rax
    lahf
    seto al
    mov [rcx + {saved} + 16], rax
    mov rax, r12
    cmp qword ptr [rcx + {budget}], 0
    jle .Lshortcut_leave
    cmp rax, {numbers}
    jae .Lshortcut_leave
    mov rbx, [rcx + {log_end}]      // the entry, which counts once the log's end has passed it
    mov [rbx + {entry_number}], rax
    mov [rbx + {entry_args}], rdi
    mov [rbx + {entry_args} + 8], rsi
    mov [rbx + {entry_args} + 16], rdx
    mov [rbx + {entry_args} + 24], r10
    mov [rbx + {entry_site}], r11
    mov [rbx + {entry_stack}], rsp
    movzx r12d, byte ptr [rcx + rax + {services}]
    mov [rbx + {entry_service}], r12
    test r12d, {wake}
    jnz .Lshortcut_wake
    lea rax, [rcx + {offers} - {offer_size}]
.Lshortcut_next_offer:
    add rax, {offer_size}
    cmp dword ptr [rax + {offer_descriptor}], -1
    je .Lshortcut_decline
    cmp [rax + {offer_descriptor}], edi
    jne .Lshortcut_next_offer
    and r12, [rax + {offer_services}]
    jz .Lshortcut_decline
    mov [rbx + {entry_service}], r12
    test r12d, {of_kernel}
    jnz .Lshortcut_kernel
    test rdx, rdx
    jle .Lshortcut_decline
    cmp qword ptr [rbx + {entry_number}], {sendto}
    jb .Lshortcut_socket            // read and write have no further arguments
    test r10d, ~{harmless_flags}
    jnz .Lshortcut_decline
    test r8, r8
    jnz .Lshortcut_decline
.Lshortcut_socket:
    test r12d, {send}
    jnz .Lshortcut_send

    mov r12, [rax + {offer_unread}]
    test r12, r12
    jnz .Lshortcut_receive
    test qword ptr [rax + {offer_services}], {runs_dry}
    jz .Lshortcut_decline
    mov r12, -{eagain}
    jmp .Lshortcut_answer
.Lshortcut_receive:
    cmp r12, rdx
    cmova r12, rdx
    sub [rax + {offer_unread}], r12
    mov rdi, rsi
    mov rsi, [rax + {offer_data}]
    add [rax + {offer_data}], r12
    xor eax, eax
    jmp .Lshortcut_copy

.Lshortcut_send:
    cmp rdx, [rax + {offer_room}]
    ja .Lshortcut_decline
    lea r12, [rbx + rdx + {entry_size} - {log_data_end}]
    cmp r12, rcx
    ja .Lshortcut_decline
    sub [rax + {offer_room}], rdx
    test qword ptr [rax + {offer_services}], {is_local}
    jz .Lshortcut_log_bytes
    lea rax, [rcx + {offers} - {offer_size}]
.Lshortcut_end_local:
    add rax, {offer_size}
    cmp dword ptr [rax + {offer_descriptor}], -1
    je .Lshortcut_log_bytes
    test qword ptr [rax + {offer_services}], {is_local}
    jz .Lshortcut_end_local
    mov qword ptr [rax + {offer_services}], 0
    jmp .Lshortcut_end_local
.Lshortcut_log_bytes:
    mov r12, rdx
    lea rdi, [rbx + {entry_size}]
    lea rax, [rdx + 7]
    and rax, -8

// Copies r12 bytes, for which the log needs rax bytes. After a fault, the supervisor undoes all.
.Lshortcut_copy:
    mov rcx, r12
    rep movsb
    movabs rcx, {area}
    add [rcx + {log_end}], rax
    mov rdi, [rbx + {entry_args}]
    mov rsi, [rbx + {entry_args} + 8]
    jmp .Lshortcut_answer

.Lshortcut_wake:
    cmp esi, {wake_private}
    jne .Lshortcut_decline
    movabs rax, {no_address}
    test rax, rdi
    jnz .Lshortcut_decline
    mov r12, [rcx + {salt}]
    test r12, r12
    jz .Lshortcut_decline
    or r12, rdi
    movabs rax, {futex_factor}
    imul rax, r12
    shr rax, 64 - {futex_hash_bits}
    lea rax, [rcx + 8 * rax + {futexes}]
    cmp qword ptr [rax], -1
    je .Lshortcut_decline
    cmp [rax], r12
    mov r12d, 0
    jne .Lshortcut_answer
    mov [rax], r12
    inc r12d
    jmp .Lshortcut_answer

.Lshortcut_decline:
    mov rax, [rbx + {entry_number}]
.Lshortcut_leave:
    shortcut_restore
    jmp r11

.Lshortcut_kernel:
    test r12d, {poll}
    jz .Lshortcut_no_poll
    test r10d, r10d
    jnz .Lshortcut_decline
.Lshortcut_no_poll:
    test r12d, {close}
    jz .Lshortcut_no_close
    mov qword ptr [rax + {offer_services}], 0
.Lshortcut_no_close:
    mov r12, {pending}

// Completes the entry with the result in r12, and lets the call's time pass on both clocks.
.Lshortcut_answer:
    mov [rbx + {entry_result}], r12
    add qword ptr [rcx + {log_end}], {entry_size}
    dec qword ptr [rcx + {budget}]
    mov rax, [rcx + {cost}]
    add [rcx + {times}], rax
    add [rcx + {times} + 8], rax
    mov rax, r12
    cmp r12, {pending}
    je .Lshortcut_prepare_call
    shortcut_restore
.Lshortcut_return:
    lea r11, [r11 + 2]
    jmp r11
.Lshortcut_prepare_call:
    mov rax, [rbx + {entry_number}]
    shortcut_restore
    jmp .Lshortcut_call

// If a signal follows this call, the supervisor does the rest.
.org TRIBUNAL_WORLD_SHORTCUT + {after_call} - 2
.Lshortcut_call:
    syscall
    movabs rcx, {area}
    mov rcx, [rcx + {log_end}]
    mov [rcx + {entry_result} - {entry_size}], rax
    mov r11, [rcx + {entry_site} - {entry_size}]
    jmp .Lshortcut_return
.org TRIBUNAL_WORLD_SHORTCUT + {size}
.popsection
.purgem shortcut_restore
